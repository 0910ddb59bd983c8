import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { isJsonObject, type Json, listAt, textAt } from "../../../core/model/object/json.ts";
import { sha256Hex } from "../../digest/digests.ts";
import { PROXIED_HOST } from "./chart-proxy.ts";
import { type Download, downloadError } from "./downloader.ts";

export interface IndexEntry {
  readonly version: string;
  readonly link: string;
  readonly digest: string;
}

interface FilteredIndex {
  /** The index for Helm. */
  readonly text: string;
  /** The original entry behind each link in `text`, by the link's path. */
  readonly entries: ReadonlyMap<string, IndexEntry>;
}

/**
 * Reduces a repository's `index.yaml` to one chart, and replaces its links with links to the proxy.
 * The index is rebuilt from parsed entries, so that no original address can reach Helm.
 */
export function filterIndex(index: Buffer, name: string, download: Download): FilteredIndex {
  const originalEntries = listAt(
    parseIndex(extractChartSection(String(index), name), download),
    "entries",
    name,
  );
  const entries = new Map(
    originalEntries.map((entry, position) => [
      `/${position}.tgz`,
      {
        version: textAt(entry, "version") ?? "",
        link: textAt(entry, "urls", 0) ?? "",
        digest: textAt(entry, "digest")?.replace(/^sha256:/, "") ?? "",
      },
    ]),
  );
  const versions = Array.from(entries, ([path, { version, link }]) => ({
    name,
    version,
    urls: link === "" ? [] : [`http://${PROXIED_HOST}${path}`],
  }));
  return { text: JSON.stringify({ apiVersion: "v1", entries: { [name]: versions } }), entries };
}

/** Compares an archive with its digest in the index, which Helm does not do. */
export function checkDigest(archive: Buffer, { digest }: IndexEntry, download: Download): void {
  const actual = sha256Hex(archive);
  if (digest === "" || digest.toLowerCase() === actual) return;
  throw downloadError(
    download,
    `the content does not match its published digest: index.yaml has ${digest.slice(0, 128)}, the archive has ${actual}; ` +
      "ask the publisher to run helm repo index, or check the archive and commit it to charts/",
  );
}

/**
 * Extracts one chart's entries as text, because a public index can be tens of megabytes and
 * slow to parse. An index that is not indented as Helm writes it is returned whole.
 */
function extractChartSection(text: string, name: string): string {
  const start = text.indexOf(`\n  ${name}:\n`);
  if (start < 0) return text;
  const length = text.slice(start + 1).search(/\n(?: {2})?[^\s#-]/);
  return `entries:${text.slice(start, length < 0 ? undefined : start + length + 1)}`;
}

function parseIndex(text: string, download: Download): Json {
  try {
    const value: unknown = text.startsWith('{"') ? JSON.parse(text) : parseYamlIndex(text);
    return isJsonObject(value) ? value : null;
  } catch {
    throw downloadError(download, "the response is not valid YAML or JSON");
  }
}

function parseYamlIndex(text: string): unknown {
  const [document] = parseSyntaxTrees(text);
  const [error] = document?.errors ?? [];
  if (error !== undefined) throw error;
  return document?.toJS();
}
