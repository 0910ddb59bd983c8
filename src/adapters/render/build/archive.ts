import { gunzipSync } from "node:zlib";
import { Parser } from "tar/parse";
import { RenderError } from "../../../core/manifests/render/error.ts";

/** Helm's own limit for an unpacked chart. */
const UNPACKED_MIB_MAX = 100;

/** The regular files of a chart archive, by their path below its top folder. */
export function unpackChart(archive: Buffer, where: string): ReadonlyMap<string, Buffer> {
  const files = new Map<string, Buffer>();
  const parser = new Parser({
    strict: true,
    onReadEntry(entry) {
      const segments = entry.path.split("/").slice(1);
      if (segments.includes("..")) throw new Error("a path leaves the chart");
      const chunks: Buffer[] = [];
      entry.on("end", () => {
        if (entry.type === "File") files.set(segments.join("/"), Buffer.concat(chunks));
      });
      entry.on("data", (chunk) => chunks.push(chunk));
    },
  });
  try {
    // The parser is synchronous, and throws because it has no error listener.
    parser.end(gunzipSync(archive, { maxOutputLength: UNPACKED_MIB_MAX * 2 ** 20 }));
    if (!files.has("Chart.yaml")) throw new Error("Chart.yaml is missing");
    return files;
  } catch (error) {
    const what = `invalid chart archive: ${error instanceof Error ? error.message : "unreadable"}`;
    const expected = `the output of helm package, at most ${UNPACKED_MIB_MAX} MiB unpacked`;
    throw new RenderError({ where, what, expected });
  }
}
