/** Text files as editors, PowerShell and other tools save them. */

type Save = (text: string) => Buffer;

const withCrlf = (text: string): string => text.replaceAll("\n", "\r\n");

export const SAVED_TEXT_FORMS: Readonly<Record<string, Save>> = {
  "plain text": (text) => Buffer.from(text),
  "UTF-8 with a byte order mark and CRLF": (text) => Buffer.from(`\ufeff${withCrlf(text)}`),
  "UTF-16 LE": (text) => Buffer.from(`\ufeff${withCrlf(text)}`, "utf16le"),
  "UTF-16 BE": (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
};

/** Each form converts one PEM block. */
export const SAVED_PEM_FORMS: Readonly<Record<string, Save>> = {
  ...Object.fromEntries(Object.entries(SAVED_TEXT_FORMS).filter(([name]) => !name.startsWith("UTF-16"))),
  "PEM within other text": (pem) => Buffer.from(`0 Bag Attributes: é\n${pem.replace(/^(?=.)/gm, "  ")}the end\n`),
  "PEM after Latin-1": (pem) => Buffer.from(`subject=é\n${pem}`, "latin1"),
};

export const derOf: Save = (pem) => Buffer.from(pem.replace(/-----.*/g, ""), "base64");
