/** The light or dark theme. It follows the system setting until the user chooses one. */
import { Store } from "./store.ts";

const prefersDark = matchMedia("(prefers-color-scheme: dark)");
export const theme: Store<string> = new Store("");

function apply(): void {
  const name = localStorage.getItem("theme") ?? (prefersDark.matches ? "dark" : "light");
  document.documentElement.dataset["theme"] = name;
  theme.set(name);
}

export function toggleTheme(): void {
  localStorage.setItem("theme", theme.value === "dark" ? "light" : "dark");
  apply();
}

prefersDark.addEventListener("change", apply);
apply();
