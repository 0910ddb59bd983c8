import { sha256Hex } from "../../digest/digests.ts";
import { PROXIED_HOST } from "./chart-proxy.ts";
import { type Download, downloadError } from "./downloader.ts";
import type { IndexEntry } from "./index-reader.ts";

interface FilteredIndex {
  /** The index for Helm. */
  readonly text: string;
  /** The original entry behind each link in `text`, by the link's path. */
  readonly entries: ReadonlyMap<string, IndexEntry>;
}

/**
 * Builds an index of one chart, whose links lead to the proxy. It is built from parsed entries, so
 * that no original address can reach Helm.
 */
export function filterIndex(originalEntries: readonly IndexEntry[], name: string): FilteredIndex {
  const entries = new Map(originalEntries.map((entry, position) => [`/${position}.tgz`, entry]));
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
