import type { Message, components } from "@quorate/client";
import { LoadStatus, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, dayOf, fullTimeOf, open, runAction, showNotice, timeOf } from "../chat.js";
import { FurtherTexts } from "../rooms/further-texts.js";
import { hrefOf } from "../routing/route.js";
import { ActionDialog, TermsFields, termsOf } from "./action-dialog.js";
import { More, PAGE, useList } from "./load.js";
import { Suspend } from "./person.js";
import { t } from "./texts.js";

type Report = components["schemas"]["Report"];
type SubjectReport = components["schemas"]["SubjectReport"];

export function Reports(): VNode {
  useStore(chat);
  const [limit, setLimit] = useState(PAGE);
  const loaded = useList(() => chat.quorate.get("/v1/reports", { query: { limit, all: "true" } }), [limit]);
  const { value } = loaded;
  const reports = value && [...value.reports, ...(value.subject_reports ?? [])].sort((a, b) => a.report - b.report);
  return (
    <div class="admin-column">
      <div class="with-button">
        <p role="status">{reports && (reports.length === 0 ? t.noOpenReports : t.reportsExplained)}</p>
        <button type="button" onClick={loaded.reload}>
          {t.refresh}
        </button>
      </div>
      <LoadStatus of={loaded} />
      <ul class="cards">
        {reports?.map((report) =>
          "seq" in report ? (
            <MessageCard key={report.report} report={report} onChange={loaded.reload} />
          ) : (
            <SubjectCard key={report.report} report={report} onChange={loaded.reload} />
          ),
        )}
      </ul>
      {value?.next_cursor !== undefined && <More limit={limit} setLimit={setLimit} advice={t.closeForMore} />}
    </div>
  );
}

interface CardProperties<T> {
  report: T;
  onChange: () => void;
}

function MessageCard({ report, onChange }: CardProperties<Report>): VNode {
  const { room, seq, by, at, reason, message, copy = message, dismissed } = report;
  const isThere = message !== undefined && message.redacted_at === undefined;
  // The id finds the sender after a rename, and never finds a later account of the same name.
  const sender = copy?.sender_id === undefined ? undefined : chat.person(copy.sender_id);
  const other = sender?.id === chat.me?.id ? undefined : sender;

  const remove = async () => {
    await chat.quorate.delete("/v1/rooms/{room}/messages/{seq}", { path: { room, seq } });
    return t.removed;
  };
  const ban = (user: string) => async (form: HTMLFormElement) => {
    await chat.quorate.put("/v1/rooms/{room}/bans/{user}", { path: { room, user }, body: termsOf(form) });
    return t.banned(user);
  };

  return (
    <li class="admin-report">
      <h2>{reason}</h2>
      <small>
        {t.reportedBy(by)} ·{" "}
        {isThere && chat.room(room) ? (
          <a href={hrefOf({ page: "room", room, side: message.thread, at: seq })}>{room}</a>
        ) : (
          room
        )}{" "}
        · <Time at={at} />
        {dismissed && ` · ${t.dismissedInRoom}`}
      </small>
      {copy && <Quote message={copy} caption={t.asReported(sender?.user ?? copy.sender)} />}
      <FurtherTexts of={report} />
      {!isThere && <p>{t.messageGone}</p>}
      {isThere && message.rev !== copy?.rev && <Quote message={message} caption={t.asItIsNow} />}
      <div class="qr-choices">
        {isThere
          && button(
            t.removeMessage,
            <ActionDialog title={t.removeQuestion} label={t.remove} isDanger action={remove} onChange={onChange} />,
          )}
        {/* Without the message, the room may have been deleted, and another one may have its name. */}
        {other
          && message
          && button(
            t.ban,
            <ActionDialog
              title={t.banFromRoomQuestion(other.user, room)}
              label={t.ban}
              isDanger
              action={ban(other.user)}
              onChange={onChange}
            >
              <TermsFields />
            </ActionDialog>,
          )}
        {other && other.role !== "admin" && button(t.suspend, <Suspend person={other} onChange={onChange} />)}
        <Close report={report.report} onChange={onChange} />
      </div>
    </li>
  );
}

/** Shows a report about a whole room or about a user. */
function SubjectCard({ report, onChange }: CardProperties<SubjectReport>): VNode {
  const { room, title, user, user_id, by, at, reason } = report;
  const person = user === undefined || user_id === undefined ? undefined : chat.person(user_id);
  const isDeleted = (user ?? room) === undefined;
  const name = <bdi>{title === undefined ? room : `${title} (${room ?? ""})`}</bdi>;
  const deleteRoom = (room: string) => async () => {
    await chat.quorate.delete("/v1/rooms/{room}", { path: { room } });
    return t.roomIsDeleted;
  };
  return (
    <li class="admin-report">
      <h2>{reason.trim() || t.noReason}</h2>
      <small>
        {t.reportedBy(by)} · <Time at={at} />
      </small>
      <figure>
        <figcaption>{user_id === undefined ? t.reportedRoom : t.reportedPerson}</figcaption>
        {isDeleted && t.deletedSince}
        {user !== undefined && (
          <>
            {person && <bdi>{person.display_name}</bdi>} <bdi>@{user}</bdi>
          </>
        )}
        {room !== undefined && (chat.room(room) ? <a href={hrefOf({ page: "room", room })}>{name}</a> : name)}
      </figure>
      <div class="qr-choices">
        {person && person.role !== "admin" && button(t.suspend, <Suspend person={person} onChange={onChange} />)}
        {room !== undefined
          && button(
            t.deleteRoom,
            <ActionDialog
              title={t.deleteRoomQuestion(room)}
              label={t.deleteRoom}
              isDanger
              action={deleteRoom(room)}
              onChange={onChange}
            />,
          )}
        <Close report={report.report} onChange={onChange} />
      </div>
    </li>
  );
}

function button(label: string, dialog: VNode): VNode {
  return (
    <button
      class="qr-danger"
      type="button"
      onClick={() => {
        open(dialog);
      }}
    >
      {label}
    </button>
  );
}

function Close({ report, onChange }: CardProperties<number>): VNode {
  const close = async () => {
    if (await runAction(() => chat.quorate.delete("/v1/reports/{report}", { path: { report } }))) {
      showNotice(t.reportClosed);
    }
    onChange();
  };
  return (
    <button class="qr-main" type="button" onClick={() => void close()}>
      {t.closeReport}
    </button>
  );
}

function Time({ at }: { at: string }): VNode {
  return (
    <time dateTime={at} title={fullTimeOf(at)}>
      {dayOf(at)} {timeOf(at)}
    </time>
  );
}

/** Shows a message as plain text. Its links and files are not opened, because they may be what was reported. */
function Quote({ message, caption }: { message: Message; caption: string }): VNode {
  const { text, html = "", files = [], buttons = [], attributes } = message;
  // The components of 0.2.0 show an app's attribute in place of the text, so it may be what was reported.
  const apps = attributes?.matrix_html;
  return (
    <figure>
      <figcaption>{caption}</figcaption>
      <blockquote dir="auto" tabIndex={0}>
        {[
          text ?? "",
          html,
          typeof apps === "string" && apps !== html ? apps : "",
          ...files.map(({ name = t.file }) => `📎 ${name.replace(/\p{Bidi_Control}/gu, "")}`),
          ...buttons.map(({ label }) => `[${label}]`),
        ]
          .filter(Boolean)
          .join("\n")
          .trim()}
      </blockquote>
    </figure>
  );
}
