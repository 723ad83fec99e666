import type { ReactNode } from "react";

const CAMERA = "M5 6.5h8a2 2 0 0 1 2 2v7a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2v-7a2 2 0 0 1 2-2zM15 10.5l6-3v9l-6-3";
const MICROPHONE = "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM6 11a6 6 0 0 0 12 0M12 17v4";
const STROKE = "M3.5 3.5l17 17";

const paths = {
  phone: "M5 4h3.5L10 8.5l-2 1.7a12 12 0 0 0 5.8 5.8l1.7-2 4.5 1.5V19l-1.5 1C11 19.5 4.5 13 4 5.5z",
  hangUp: "M2.5 12.5c5-5 14-5 19 0l-1.5 3.5-4.5-1.5v-2.5a12 12 0 0 0-7 0v2.5L4 16z",
  camera: CAMERA,
  cameraOff: CAMERA + STROKE,
  microphone: MICROPHONE,
  microphoneOff: MICROPHONE + STROKE,
  screen: "M3 5h18v12H3zM8 20.5h8M12 14V8.5M9.5 11L12 8.5l2.5 2.5",
  enlarge: "M14 4h6v6M20 4l-6 6M10 20H4v-6M4 20l6-6",
  shrink: "M20 10h-6V4M14 10l6-6M4 14h6v6M10 14l-6 6",
} as const;

export type CallIconName = keyof typeof paths;

/** A decorative icon. The surrounding element must provide the label. */
export function CallIcon({ name }: { name: CallIconName }): ReactNode {
  return (
    <svg className="qr-icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}

interface Properties {
  icon: CallIconName;
  label: string;
  className?: string;
  onClick: () => void;
}

export function IconButton({ icon, label, className = "", onClick }: Properties): ReactNode {
  return (
    <button className={`qr-plain ${className}`} type="button" aria-label={label} title={label} onClick={onClick}>
      <CallIcon name={icon} />
    </button>
  );
}
