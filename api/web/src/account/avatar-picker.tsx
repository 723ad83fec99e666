import { UserAvatar, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { chat, uploadErrorText } from "../chat.js";
import { t } from "../texts.js";

const SIDE = 256;

export function AvatarPicker(): VNode {
  useStore(chat);
  const chooser = useRef<HTMLInputElement>(null);
  const [isBusy, setIsBusy] = useState(false);
  const [problem, setProblem] = useState("");
  const { id, user = "" } = chat.me ?? {};

  const change = async (picture: File | undefined) => {
    setProblem("");
    setIsBusy(true);
    try {
      const avatar = picture ? (await chat.files.upload(await cropToSquare(picture))).id : null;
      await chat.quorate.patch("/v1/users/{user}", { path: { user }, body: { avatar } });
    } catch (error) {
      setProblem(error instanceof DOMException ? t.notAPicture : uploadErrorText(error));
    }
    setIsBusy(false);
  };

  return (
    <div class="avatar-picker">
      <UserAvatar user={id} fallback={user} />
      <input
        ref={chooser}
        type="file"
        accept="image/*"
        hidden
        disabled={isBusy}
        onChange={({ currentTarget }) => {
          const picture = currentTarget.files?.[0];
          if (picture) {
            void change(picture);
          }
          currentTarget.value = "";
        }}
      />
      <button type="button" aria-disabled={isBusy} onClick={() => chooser.current?.click()}>
        {t.chooseAvatar}
      </button>
      {isBusy && <progress aria-label={t.sending} />}
      {!isBusy && id !== undefined && chat.person(id)?.avatar !== undefined && (
        <button class="qr-link" type="button" onClick={() => void change(undefined)}>
          {t.removeAvatar}
        </button>
      )}
      <p class="qr-problem" role="alert">
        {problem}
      </p>
    </div>
  );
}

/**
 * Crops the picture to a centred square. Redrawing also removes metadata such as the location, since avatars are
 * public.
 */
async function cropToSquare(picture: File): Promise<Blob> {
  const bitmap = await createImageBitmap(picture);
  const side = Math.min(bitmap.width, bitmap.height);
  const canvas = new OffscreenCanvas(SIDE, SIDE);
  const context = canvas.getContext("2d");
  if (context) {
    // Use a white background, because the initials would show through a transparent picture.
    context.fillStyle = "white";
    context.fillRect(0, 0, SIDE, SIDE);
    context.imageSmoothingQuality = "high";
    context.drawImage(bitmap, (bitmap.width - side) / 2, (bitmap.height - side) / 2, side, side, 0, 0, SIDE, SIDE);
  }
  bitmap.close();
  return canvas.convertToBlob({ type: "image/jpeg", quality: 0.9 });
}
