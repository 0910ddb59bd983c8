import type { Pin, VersionMove } from "./versions.ts";

export interface FileText {
  readonly path: string;
  readonly text: string;
}

/**
 * Candidate edits that each replace one mention of a move's old version, the nearest to one of `names` first. They
 * work on the text, so they keep its layout, and also reach variables, patches and values that are embedded as text.
 * @param scope `joined` puts a digest behind a tag that has none, which is the last resort.
 */
export function listReplacements(
  { from, to }: VersionMove,
  files: readonly FileText[],
  names: readonly string[],
  scope: "parts" | "joined",
): readonly FileText[] {
  const pairs =
    scope === "joined"
      ? [[from.tag, suffixOf(to).replace(/^:/, "")]]
      : [
          [suffixOf(from), suffixOf(to)],
          [from.tag, to.tag],
          [from.digest, to.digest],
        ];
  const mentions = pairs.flatMap(([old = "", next = ""]) =>
    old === "" || old === next ? [] : files.flatMap((file) => replaceEach(file, old, next, names)),
  );
  return mentions.toSorted((a, b) => a.distance - b.distance).map(({ edit }) => edit);
}

function suffixOf({ digest, tag }: Pin): string {
  return (tag && `:${tag}`) + (digest && `@${digest}`);
}

function replaceEach(
  { path, text }: FileText,
  old: string,
  next: string,
  names: readonly string[],
): { readonly distance: number; readonly edit: FileText }[] {
  const start = /^\w/.test(old) ? "(?<![\\w.-])" : "";
  const mentions = [...text.matchAll(new RegExp(`${start}${RegExp.escape(old)}(?![\\w.-])`, "g"))];
  const anchors = new RegExp(names.map((name) => RegExp.escape(name)).join("|"), "g");
  const positions =
    mentions.length > 0 ? [...text.matchAll(anchors)].map(({ index }) => index) : [];
  return mentions.flatMap(({ index }) => {
    const [before, after] = [text.slice(0, index), text.slice(index + old.length)];
    if (/(?:^|\s)#/.test(before.slice(before.lastIndexOf("\n") + 1))) return [];
    // Without quotes, YAML would read `1.10` as a number, and nothing as null.
    const needsQuotes = before.endsWith(": ") && !Number.isNaN(Number(next));
    return {
      distance: positions.reduce(
        (min, it) => Math.min(min, Math.abs(it - index)),
        text.length + 1e6,
      ),
      edit: { path, text: before + (needsQuotes ? `"${next}"` : next) + after },
    };
  });
}
