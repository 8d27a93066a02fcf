/** A short confirmation message at the bottom of the page. */
import type { VNode } from "preact";
import { Store, useStore } from "../state/store.ts";

const SHOWN_MS = 5000;
const message = new Store("");
let timer: number | undefined;

export function toast(text: string): void {
  message.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => message.set(""), SHOWN_MS);
}

export function Toast(): VNode {
  const text = useStore(message);
  return (
    <div class="toast" role="status">
      {text !== "" && <span>{text}</span>}
    </div>
  );
}
