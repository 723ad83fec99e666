// Shows the files of a message. Each reserves its space before it loads, so that the layout does not shift.

import type { FileInfo } from "@quorate/client";
import { type ReactNode, type SyntheticEvent, useRef } from "react";
import { useUi } from "../context/ui.js";
import { Dialog } from "../ui/dialog.js";
import { Icon } from "../ui/icons.js";
import { kindOf } from "./format.js";
import { useLink } from "./link.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

/**
 * The maximum width and height of a picture in a conversation. It is loaded at twice this size for high-DPI screens.
 */
const SIDE = 320;

interface Properties {
  file: FileInfo;
}

export interface MessageFilesProps {
  files: readonly FileInfo[];
}

export function MessageFiles({ files }: MessageFilesProps): ReactNode {
  const views = { picture: Picture, audio: Player, video: Player, other: Download };
  return (
    <div className="qr-files">
      {files.map((file, index) => {
        const View = file.removed ? Removed : views[kindOf(file)];
        return <View key={`${index}/${file.id}`} file={file} />;
      })}
    </div>
  );
}

function Removed(): ReactNode {
  const { t } = useUi();
  return <p className="qr-file-removed">{t.fileRemoved}</p>;
}

function Picture({ file }: Properties): ReactNode {
  const { fileName, open } = useUi();
  const box = useRef<HTMLButtonElement>(null);
  const { width = SIDE, height = SIDE } = file;
  const { url, hasFailed, renew, retry } = useLink(file.id, box, { width: 2 * SIDE, height: 2 * SIDE });
  if (hasFailed) {
    return <LoadFailed file={file} retry={retry} />;
  }
  const scale = Math.min(SIDE / width, SIDE / height, 1);
  return (
    <button
      ref={box}
      className="qr-picture"
      type="button"
      aria-label={fileName(file)}
      style={{ width: `${width * scale}px`, aspectRatio: `${width} / ${height}`, maxHeight: `${SIDE}px` }}
      onClick={() => {
        open(<FullPicture key={file.id} file={file} />);
      }}
    >
      {url !== undefined && <img src={url} alt="" draggable={false} onError={renew} />}
    </button>
  );
}

function FullPicture({ file }: Properties): ReactNode {
  const { fileName } = useUi();
  const box = useRef<HTMLDivElement>(null);
  const { url, hasFailed, renew, retry } = useLink(file.id, box);
  return (
    <Dialog title={fileName(file)}>
      <div ref={box} className="qr-full-picture">
        {url !== undefined && <img src={url} alt={fileName(file)} onError={renew} />}
      </div>
      {hasFailed ? <LoadFailed file={file} retry={retry} /> : <Download file={file} />}
    </Dialog>
  );
}

/** An audio or video player. When its link is renewed, playback continues from the same position. */
export function Player({ file, hidesDownload = false }: Properties & { hidesDownload?: boolean }): ReactNode {
  const { chat, fileName } = useUi();
  const box = useRef<HTMLDivElement>(null);
  const { url, hasFailed, renew, retry } = useLink(file.id, box);
  const resumeFrom = useRef<{ time: number; isPlaying: boolean } | undefined>(undefined);
  useLayoutEffect(() => {
    // Keep the element and its old link until a new one arrives, which preserves volume, focus and full screen.
    const player = box.current?.querySelector<HTMLMediaElement>("audio, video");
    if (player && url !== undefined) {
      player.defaultPlaybackRate = player.playbackRate;
      player.src = url;
    }
  }, [url]);
  if (hasFailed) {
    return <LoadFailed file={file} retry={retry} />;
  }
  const switchLink = (player: HTMLMediaElement) => {
    resumeFrom.current ??= { time: player.currentTime, isPlaying: !player.paused };
    renew();
  };
  // Check the link when playback stalls, because browsers take long to report a dead node or an expired link.
  const check = ({ currentTarget: player }: SyntheticEvent<HTMLMediaElement>) => {
    const before = player.getAttribute("src");
    chat.files.link(file.id).then(
      (currentLink) => {
        const isStuck = player.readyState < player.HAVE_FUTURE_DATA && player.getAttribute("src") === before;
        if (isStuck && before !== null && currentLink !== before) {
          switchLink(player);
        }
      },
      () => undefined,
    );
  };
  const properties = {
    controls: true,
    preload: "metadata" as const,
    "aria-label": fileName(file),
    onWaiting: check,
    onStalled: check,
    onError: ({ currentTarget }: SyntheticEvent<HTMLMediaElement>) => {
      switchLink(currentTarget);
    },
    onLoadedMetadata: ({ currentTarget: player }: SyntheticEvent<HTMLMediaElement>) => {
      if (resumeFrom.current) {
        player.currentTime = resumeFrom.current.time;
        if (resumeFrom.current.isPlaying) {
          player.play().catch(() => undefined);
        }
        resumeFrom.current = undefined;
      }
    },
  };
  return (
    <div ref={box} className="qr-player">
      {kindOf(file) === "audio" ? <audio {...properties} /> : <video {...properties} playsInline />}
      {!hidesDownload && <Download file={file} />}
    </div>
  );
}

function LoadFailed({ file, retry }: Properties & { retry: () => void }): ReactNode {
  const { t } = useUi();
  return (
    <div>
      <Download file={file} />
      <small>
        {t.notShown}{" "}
        <button className="qr-link" type="button" onClick={retry}>
          {t.retry}
        </button>
      </small>
    </div>
  );
}

/** A download button. It is not a link, because the URL could expire before the user clicks it. */
function Download({ file }: Properties): ReactNode {
  const { chat, t, fileName, sizeOf, runAction } = useUi();
  const name = fileName(file);
  const save = async () => {
    const href = await chat.files.link(file.id, { fresh: true });
    // Browsers ignore `download` for another origin, so open a new tab to keep the file from replacing this page.
    Object.assign(document.createElement("a"), { href, download: name, target: "_blank", rel: "noreferrer" }).click();
  };
  return (
    <button
      className="qr-download"
      type="button"
      aria-label={t.download(`${name} ${sizeOf(file.bytes)}`)}
      title={name}
      onClick={() => void runAction(save)}
    >
      <Icon name="download" />
      <span className="qr-file-name">{name}</span> <small>{sizeOf(file.bytes)}</small>
    </button>
  );
}
