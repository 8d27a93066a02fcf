/** Debian's Chromium on a console. Set ETCD_TS_SCREENSHOTS to a directory to keep a picture of each audited state. */
import assert from "node:assert/strict";
import { join } from "node:path";
import axe from "axe-core";
import { type Browser, chromium, type Locator, type Page, type Request } from "playwright-core";
import { findProgram } from "../programs.ts";

export const CHROMIUM = "chromium-headless-shell";
/** The smallest width of the layout for narrow windows, and that of a phone. */
const NARROW_WIDTHS = [700, 375];
const SCREENSHOTS = process.env["ETCD_TS_SCREENSHOTS"];

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: findProgram(CHROMIUM)!,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
    ],
  });
}

export class ConsolePage {
  readonly page: Page;
  /** Script errors, policy violations, alerts, and requests to other origins. */
  readonly #faults: string[] = [];

  private constructor(page: Page, origin: string) {
    this.page = page;
    page.setDefaultTimeout(60_000);
    page.on("pageerror", (error) => this.#faults.push(error.stack ?? error.message));
    page.on("dialog", (dialog) => dialog.type() === "beforeunload" || this.#faults.push(`dialog: ${dialog.message()}`));
    page.on("request", (request) => request.url().startsWith(origin) || this.#faults.push(request.url()));
    page.on(
      "console",
      (message) => /Content Security Policy|Trusted/.test(message.text()) && this.#faults.push(message.text()),
    );
  }

  static async open(browser: Browser, url: string): Promise<ConsolePage> {
    const context = await browser.newContext({
      viewport: { width: 1024, height: 768 },
      permissions: ["clipboard-read", "clipboard-write"],
      reducedMotion: "reduce",
    });
    const opened = new ConsolePage(await context.newPage(), new URL(url).origin);
    await opened.load(url);
    return opened;
  }

  /**
   * Loads the page anew. Chromium drops its requests when a network interface changes, as in tests with namespaces. The
   * page retries its API calls, but stays blank without its script.
   */
  async load(url: string = this.page.url()): Promise<void> {
    let isInterrupted = false;
    const onFailure = (request: Request): void => {
      isInterrupted ||= request.failure()?.errorText === "net::ERR_NETWORK_CHANGED";
    };
    await this.page.goto("about:blank");
    this.page.on("requestfailed", onFailure);
    await this.page.goto(url).catch((error: Error) => (isInterrupted ? null : Promise.reject(error)));
    this.page.off("requestfailed", onFailure);
    if (isInterrupted) await this.load(url);
  }

  async view(name: string): Promise<void> {
    await this.page.getByRole("navigation", { name: "Views" }).getByRole("link", { name }).click();
    await this.page.getByRole("heading", { level: 1, name }).waitFor();
  }

  async go(route: string): Promise<void> {
    await this.page.goto(new URL(`#/${route}`, this.page.url()).href);
  }

  labelled(label: string): Locator {
    return this.page.getByLabel(label, { exact: true });
  }

  button(name: string | RegExp): Locator {
    return this.page.getByRole("button", { name, exact: true });
  }

  /** Waits for a text, anywhere or within the element that has a label. */
  async sees(text: string | RegExp, label = ""): Promise<void> {
    const body = this.page.locator("body");
    try {
      await (label === "" ? body : this.labelled(label)).filter({ hasText: text }).waitFor();
    } catch (cause) {
      throw new Error(
        `no ${text} in ${label || "the page"}:\n${await body.textContent()}\n${this.#faults.join("\n")}`,
        {
          cause,
        },
      );
    }
  }

  /** Clicks a dialog's button, and waits until the dialog has closed. */
  async confirm(name: string): Promise<void> {
    const dialog = this.page.getByRole("dialog");
    await dialog.getByRole("button", { name, exact: true }).click();
    await dialog.waitFor({ state: "detached" }).catch(async (cause) => {
      throw new Error(`still open: ${await dialog.textContent()}`, { cause });
    });
  }

  /** Cancels a dialog that has unsaved text. */
  async discard(): Promise<void> {
    await this.button("Cancel").click();
    await this.confirm("Discard");
  }

  async copied(button: string): Promise<string> {
    await this.button(button).click();
    await this.button(button).locator(".lucide-check").waitFor();
    return await this.page.evaluate("navigator.clipboard.readText()");
  }

  /** Records serious findings of axe-core in both themes, and horizontal scrolling, as faults. */
  async audit(name: string): Promise<void> {
    const { page } = this;
    if (await page.evaluate("window.axe === undefined")) await page.evaluate(axe.source);
    for (const colorScheme of ["dark", "light"] as const) {
      await page.emulateMedia({ colorScheme });
      await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
      if (SCREENSHOTS)
        await page.screenshot({ path: join(SCREENSHOTS, `${name}-${colorScheme}.png`), caret: "initial" });
      // The themes differ only in colour.
      const rules = colorScheme === "dark" ? ["color-contrast"] : undefined;
      // Live views change while axe-core runs, so a finding counts if a second run has one too.
      if ((await this.#violations(rules)).length === 0) continue;
      for (const violation of await this.#violations(rules)) this.#faults.push(`${name}, ${colorScheme}: ${violation}`);
    }
    await this.#requireFit(name);
    const usual = page.viewportSize()!;
    for (const width of NARROW_WIDTHS) {
      await page.setViewportSize({ ...usual, width });
      await this.#requireFit(`${name} at ${width} px`);
      if (SCREENSHOTS)
        await page.screenshot({ path: join(SCREENSHOTS, `${name}-${width}.png`), caret: "initial", fullPage: true });
    }
    await page.setViewportSize(usual);
  }

  /** Neither the page nor a card or dialog in it may overflow horizontally. Charts resize one frame later. */
  async #requireFit(name: string): Promise<void> {
    await this.page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))");
    const wide: string[] = await this.page.evaluate(`
      [...document.querySelectorAll("html, nav, .card, dialog[open]")]
        .filter((each) => each.scrollWidth > each.clientWidth + 1 || each.getBoundingClientRect().right > innerWidth + 1)
        .map((each) => each.tagName + " " + (each.ariaLabel ?? each.className))`);
    if (wide.length > 0) this.#faults.push(`${name}: too wide: ${wide.join(", ")}`);
  }

  async #violations(runOnly: string[] | undefined): Promise<string[]> {
    const options = JSON.stringify({ preload: false, resultTypes: ["violations"], runOnly });
    const found: axe.Result[] = await this.page.evaluate(`axe.run(${options}).then((all) => all.violations)`);
    return found
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .map(({ id, nodes: [node] }) => `${id}: ${node?.html} ${node?.failureSummary}`);
  }

  /** Fails if there was any fault. */
  async close(): Promise<void> {
    await this.page.context().close();
    assert.deepEqual(this.#faults, []);
  }
}
