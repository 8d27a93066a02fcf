/** `npm run reference`: writes the generated pages. */
import { writeFileSync } from "node:fs";
import { REFERENCE_PAGES } from "./pages.ts";

for (const [path, render] of Object.entries(REFERENCE_PAGES)) {
  writeFileSync(new URL(`../../${path}`, import.meta.url), await render());
  console.log(`wrote ${path}`);
}
