import type { ComponentChildren, VNode } from "preact";
import type { Losses } from "../access/dependents.js";
import { chat } from "../chat.js";
import { ActionDialog } from "./action-dialog.js";
import { useTakeOver } from "./take-over.js";
import { policyTexts as p } from "./texts.js";

interface Properties {
  title: string;
  label: string;
  /** Reads what the change would end. Only a change that turns `strict_grants` on needs it. */
  losses: (() => Promise<Losses>) | undefined;
  /** Changes the policy, and returns the notice that reports it. */
  apply: () => Promise<string>;
  onChange: () => void;
  children: ComponentChildren;
}

/** Asks before a change of the policy. */
export function PolicyDialog({ title, label, losses, apply, onChange, children }: Properties): VNode {
  const { view, settle } = useTakeOver({
    read: losses ?? (() => Promise.resolve([])),
    takeOver: () => chat.quorate.access.takeOverFromFormerAdmins(),
    introduction: p.strictGrantsEnds,
  });
  const action = losses ? () => settle().then(apply) : apply;
  return (
    <ActionDialog title={title} label={label} action={action} onChange={onChange}>
      {children}
      {losses && view}
    </ActionDialog>
  );
}
