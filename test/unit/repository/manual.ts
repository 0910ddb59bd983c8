import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(import.meta.dirname, "../../..");

const FENCED_BLOCK = /^( *)```(\w*)\n([\s\S]*?)^\1```$/gm;

/** Every Markdown page, relative to the repository root. */
export const PAGES: readonly string[] = [
  ...readdirSync(ROOT),
  ...["docs", "src", "simulator", "test"].flatMap(listFiles),
].filter((path) => path.endsWith(".md") && !path.startsWith("test/fixtures/"));

export function listFiles(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" }).map((path) =>
    join(folder, path),
  );
}

export function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

/** The page without its fenced code blocks. */
export function prose(page: string): string {
  return read(page).replaceAll(FENCED_BLOCK, "");
}

export function codeBlocks(page: string, ...languages: readonly string[]): string[] {
  return [...read(page).matchAll(FENCED_BLOCK)]
    .filter(([, , language = ""]) => languages.includes(language))
    .map(([, indent, , code = ""]) => code.replaceAll(new RegExp(`^${indent}`, "gm"), ""));
}

/** The first group of every match. */
export function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, group = ""]) => group);
}

/** The cells of all table rows, without header rows. */
export function tableRows(text: string): string[][] {
  return captures(text, /^\| (?!---)(.*)\|$(?!\n\| ---)/gm).map((row) =>
    row.split(/(?<!\\)\|/).map((cell) => cell.trim()),
  );
}
