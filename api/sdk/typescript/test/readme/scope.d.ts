// The names that the code blocks of README.md use without declaring them. readme.test.js gives them values.

declare const chat: import("@quorate/client").Chat;
declare const room: import("@quorate/client").Room;
declare const quorate: import("@quorate/client").Quorate;
declare const bus: import("@quorate/client").Bus;
declare const Bus: typeof import("@quorate/client").Bus;
declare const nodes: string[];
declare const token: string;
declare const signal: AbortSignal;

declare const list: HTMLElement;
declare const input: HTMLInputElement;
declare const bar: HTMLProgressElement;
declare const image: HTMLImageElement;
declare const registration: ServiceWorkerRegistration;
declare function item(text: string): HTMLElement;
declare function mail(message: import("@quorate/client").Message): Promise<void>;
declare function report(signal: AbortSignal): Promise<string>;

// The parts of Node that the first block uses.
declare const process: { argv: string[]; stdin: unknown };
declare module "node:readline" {
  function createInterface(options: { input: unknown }): { on(event: "line", listener: (line: string) => void): void };
}
