import { CallLayer } from "@quorate/react";
import { Announcer, Overlays, isComposing, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { AccessView } from "./access/loader.js";
import { Administration, PostponedFactorRule } from "./admin/loader.js";
import { handleUnreadKey } from "./attention/keys.js";
import { useSigns } from "./attention/signs.js";
import { chat, titleOf } from "./chat.js";
import { Waiting } from "./offline/waiting.js";
import { InboxView, RemindersView, SavedView, SearchView, Start, UnreadView } from "./parts.js";
import { type Route, navigate, useRoute } from "./routing/route.js";
import { RoomView } from "./rooms/room-view.js";
import { ScheduledView } from "./saved/scheduled.js";
import { Setup } from "./setup/loader.js";
import { Sidebar, openHelp } from "./rooms/sidebar.js";
import { failureText, signInOrResume } from "./account/methods.js";
import { SignIn } from "./account/sign-in.js";
import { Suspended } from "./account/suspended.js";
import { useTeamName } from "./team/name.js";
import { language, t } from "./texts.js";

/** The pause before a stored session is tried again after a refusal, such as a proxy's 404 while it has no node. */
const RESUME_PAUSE_MS = 3000;

export function App(): VNode {
  useStore(chat);
  useStore(language);
  const route = useRoute();
  const [isResuming, setIsResuming] = useState(true);
  const [problem, setProblem] = useState("");
  const isSignedIn = chat.me !== undefined;

  const team = useTeamName();
  useEffect(() => {
    if (!isSignedIn) {
      document.title = team;
    }
  }, [isSignedIn, team]);

  const resume = () => {
    setIsResuming(true);
    signInOrResume()
      .catch((error: unknown) => {
        setProblem(chat.suspension ? t.signedOut : failureText(error));
      })
      .finally(() => {
        setIsResuming(false);
      });
  };
  useEffect(() => {
    // The client reports a stored session before it is used. That session may have ended while the page was closed.
    const unsubscribe = chat.quorate.subscribe(() => {
      unsubscribe();
      setProblem(t.signedOut);
    });
    resume();
  }, []);

  const isRefused = !isResuming && chat.status === "closed" && chat.quorate.isSignedIn && !chat.suspension;
  useEffect(() => {
    const timer = isRefused ? setTimeout(resume, RESUME_PAUSE_MS) : undefined;
    return () => {
      clearTimeout(timer);
    };
  }, [isRefused]);

  useEffect(() => {
    if (isSignedIn) {
      // Prepare the notice that the sign-in form shows after this session ends.
      setProblem(t.signedOut);
    }
  }, [isSignedIn]);

  return (
    // The key makes everything render again when the language changes.
    <div key={language.value} class="page">
      {"link" in route && (isSignedIn || (!isResuming && route.page !== "confirm-email")) ? (
        <Setup {...route} notice={problem === t.signedOut ? "" : problem} />
      ) : isSignedIn ? (
        <>
          <PostponedFactorRule />
          <Main route={route} />
        </>
      ) : isResuming || isRefused ? (
        <Waiting problem={problem === t.signedOut ? "" : problem} />
      ) : chat.suspension ? (
        <Suspended error={chat.suspension} retry={resume} />
      ) : (
        <SignIn notice={problem} />
      )}
      <Overlays />
    </div>
  );
}

function Main({ route }: { route: Route }): VNode {
  const room = route.page === "room" ? chat.room(route.room) : undefined;
  const team = useTeamName();
  const name = room ? `${titleOf(room)} · ${team}` : team;
  useSigns(name);

  useEffect(() => {
    const handleKeyDown = (event: KeyboardEvent) => {
      shortcut(event, route);
    };
    addEventListener("keydown", handleKeyDown);
    return () => {
      removeEventListener("keydown", handleKeyDown);
    };
  });

  const view = route.page === "room" && room && route.side !== undefined ? "side" : route.page;
  return (
    <div class={`app shows-${view}`}>
      <CallLayer />
      <Sidebar page={route.page} open={route.page === "room" ? route.room : undefined} />
      {route.page === "room" && <RoomView name={route.room} side={route.side} at={route.at} />}
      {route.page === "search" && <SearchView query={route.query ?? {}} />}
      {route.page === "mentions" && <InboxView />}
      {route.page === "reminders" && <RemindersView />}
      {route.page === "scheduled" && <ScheduledView />}
      {route.page === "unread" && <UnreadView />}
      {route.page === "saved" && <SavedView />}
      {route.page === "access" && <AccessView />}
      {route.page === "admin" && <Administration section={route.section} />}
      {route.page === "home" && <Start />}
      <Announcer open={room?.name} withMentions />
    </div>
  );
}

/** Handles the global keyboard shortcuts, unless the focused element has already handled the key. */
function shortcut(event: KeyboardEvent, route: Route): void {
  const { key, altKey, ctrlKey, metaKey, target } = event;
  if (event.defaultPrevented || isComposing(event) || document.querySelector("dialog[open]")) {
    return;
  }
  const isTyping = target instanceof HTMLElement && target.matches("input, textarea, select");
  if (handleUnreadKey(event, route)) {
    event.preventDefault();
  } else if ((ctrlKey || metaKey) && key.toLowerCase() === "k") {
    event.preventDefault();
    document.getElementById("find")?.focus();
  } else if ((ctrlKey || metaKey) && event.shiftKey && key.toLowerCase() === "f") {
    event.preventDefault();
    if (route.page === "search") {
      document.getElementById("search")?.focus();
    } else {
      navigate({ page: "search" });
    }
  } else if (key === "?" && !isTyping) {
    event.preventDefault();
    openHelp();
  } else if (key === "Escape" && route.page === "room" && route.side !== undefined) {
    navigate({ page: "room", room: route.room });
  } else if (altKey && (key === "ArrowUp" || key === "ArrowDown")) {
    event.preventDefault();
    const links = [...document.querySelectorAll<HTMLElement>(".sidebar .qr-room")];
    const index = links.findIndex((link) => link.hasAttribute("aria-current"));
    links[Math.max(index + (key === "ArrowDown" ? 1 : -1), 0)]?.click();
  }
}
