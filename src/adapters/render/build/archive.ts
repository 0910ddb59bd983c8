import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { constants, gunzip } from "node:zlib";
import { LRUCache } from "lru-cache";
import { create, entries, WriteEntry } from "tar";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { takeTurn } from "../../clock/system-clock.ts";
import { sha256Hex } from "../../digest/digests.ts";

/** Helm's own limit for an unpacked chart. */
const UNPACKED_MIB_MAX = 100;

const ARTIFACT_FILES_MAX = 50_000;

const BLOCK_BYTES = 512;

/** The part of an archive that is read without a pause. It holds at most 2,048 files. */
const PART_BYTES = 2048 * BLOCK_BYTES;

/** The first bytes of these formats, in hexadecimal. */
const GZIP_OR_ZSTD = /^(?:1f8b|28b52ffd)/;

const DEPENDENCY_ARCHIVE = /\/charts\/[^/]+\.tgz$/;

/** How deep archives are unpacked inside other archives. */
const NESTING_MAX = 8;

/** The limit for the unpacked size of all dependency archives in a chart together. */
const DEPENDENCIES_MIB_MAX = 256;

/** The state of a walk through nested archives: its depth, and the bytes unpacked so far. */
interface Nesting {
  readonly depth: number;
  readonly total: { bytes: number };
}

async function unpackDependency(
  archive: Buffer,
  where: string,
  { total }: Nesting,
): Promise<ReadonlyMap<string, Buffer>> {
  const files = await unpackChart(archive, where);
  for (const { length } of files.values()) total.bytes += BLOCK_BYTES + length;
  if (total.bytes <= DEPENDENCIES_MIB_MAX * 2 ** 20) return files;
  const expected = `at most ${DEPENDENCIES_MIB_MAX} MiB unpacked`;
  throw new RenderError({ where, what: "the chart's dependencies are too large", expected });
}

/** Replaces each chart archive in a `charts/` folder with the files in it, recursively. */
export async function unpackDependencyArchives(
  files: ReadonlyMap<string, Buffer>,
  nesting: Nesting = { depth: 0, total: { bytes: 0 } },
): Promise<ReadonlyMap<string, Buffer>> {
  const { depth, total } = nesting;
  const result = new Map<string, Buffer>();
  for (const [path, bytes] of files) {
    if (!DEPENDENCY_ARCHIVE.test(path) || depth === NESTING_MAX) {
      result.set(path, bytes);
      continue;
    }
    const content = [...(await unpackDependency(bytes, path, nesting))].map(
      ([name, fileBytes]) => [`${path}/${name}`, fileBytes] as const,
    );
    const unpacked = await unpackDependencyArchives(new Map(content), { depth: depth + 1, total });
    for (const [name, fileBytes] of unpacked) result.set(name, fileBytes);
  }
  return result;
}

/** Applies `replace` to each chosen file, also inside the archives in `charts/` folders. */
export async function replaceChartFiles(
  files: ReadonlyMap<string, Buffer>,
  isChosen: (path: string, files: ReadonlyMap<string, Buffer>) => boolean,
  replace: (bytes: Buffer) => Promise<Buffer>,
  nesting: Nesting = { depth: 0, total: { bytes: 0 } },
): Promise<ReadonlyMap<string, Buffer>> {
  const { depth, total } = nesting;
  const result = new Map(files);
  for (const [path, bytes] of files) {
    if (isChosen(path, files)) result.set(path, await replace(bytes));
    else if (DEPENDENCY_ARCHIVE.test(`/${path}`) && depth < NESTING_MAX) {
      const content = await replaceChartFiles(
        await unpackDependency(bytes, path, nesting),
        isChosen,
        replace,
        { depth: depth + 1, total },
      );
      result.set(path, await packChart(content));
    }
  }
  return result;
}

/** The inverse of `unpackChart`. */
export async function packChart(files: ReadonlyMap<string, Buffer>): Promise<Buffer> {
  const content = [...files].map(
    ([name, bytes]) => new WriteEntry({ path: `chart/${name}`, mode: 0o644 }, bytes),
  );
  return buffer(create({ gzip: true, portable: true }, content));
}

/** By the archive's digest, so a stack gets only what it could download itself. An idle agent keeps none. */
const unpackedCharts = new LRUCache<string, ReadonlyMap<string, Buffer>>({
  maxSize: 16 * 2 ** 20,
  sizeCalculation: (files) =>
    [...files.values()].reduce((sum, { length }) => sum + BLOCK_BYTES + length, 1),
  ttl: 15_000,
  ttlAutopurge: true,
});

/** The regular files of a chart archive, by their path below its top folder. */
export async function unpackChart(
  archive: Buffer,
  where: string,
): Promise<ReadonlyMap<string, Buffer>> {
  const digest = sha256Hex(archive);
  const known = unpackedCharts.get(digest);
  if (known !== undefined) return known;
  try {
    const files = await unpack(archive, "chart", (path) => path.split("/").slice(1));
    if (!files.has("Chart.yaml")) throw new Error("Chart.yaml is missing");
    unpackedCharts.set(digest, files);
    return files;
  } catch (error) {
    throw archiveError(error, where, "chart", "helm package");
  }
}

/** The regular files of an artifact's layer. Symlinks are skipped, as in Flux. */
export async function unpackArtifact(
  archive: Buffer,
  where: string,
): Promise<ReadonlyMap<string, Buffer>> {
  try {
    const files = await unpack(archive, "artifact", (path) =>
      path.split("/").filter((name) => name !== "" && name !== "."),
    );
    if (files.size > ARTIFACT_FILES_MAX) throw new Error(`more than ${ARTIFACT_FILES_MAX} files`);
    return files;
  } catch (error) {
    throw archiveError(error, where, "artifact", "flux push artifact");
  }
}

async function unpack(
  archive: Buffer,
  archiveKind: string,
  segmentsOf: (path: string) => readonly string[],
): Promise<ReadonlyMap<string, Buffer>> {
  const files = new Map<string, Buffer>();
  const tar = await decompress(archive);
  // The reader would decompress a second layer itself, without our size limit. The ratio stops any other format.
  if (GZIP_OR_ZSTD.test(tar.toString("hex", 0, 4))) throw new Error("it is compressed twice");
  for await (const entry of entries(inParts(tar), { strict: true, maxDecompressionRatio: 1 })) {
    const segments = segmentsOf(entry.path);
    if (segments.includes("..")) throw new Error(`a path leaves the ${archiveKind}`);
    if (entry.type === "File") {
      files.set(segments.join("/"), join(await Array.fromAsync(entry.body)));
    }
  }
  return files;
}

async function* inParts(tar: Buffer): AsyncGenerator<Buffer> {
  for (let start = 0; start < tar.length; start += PART_BYTES) {
    if (start > 0) await takeTurn();
    yield tar.subarray(start, start + PART_BYTES);
  }
}

/** Chunks that follow each other in the archive need no copy. */
function join(chunks: readonly Uint8Array[]): Buffer {
  const [first] = chunks;
  if (first === undefined) return Buffer.alloc(0);
  let length = 0;
  for (const chunk of chunks) {
    const isNext = chunk.buffer === first.buffer && chunk.byteOffset === first.byteOffset + length;
    if (!isNext) return Buffer.concat(chunks);
    length += chunk.length;
  }
  return Buffer.from(first.buffer, first.byteOffset, length);
}

/**
 * Unpacks into one buffer of the size that the gzip trailer states (RFC 1952), because joining
 * smaller ones would need twice the memory. A wrong size only costs that copy.
 */
async function decompress(archive: Buffer): Promise<Buffer> {
  const maxOutputLength = UNPACKED_MIB_MAX * 2 ** 20;
  const statedBytes = archive.length < 4 ? 0 : archive.readUInt32LE(archive.length - 4);
  const chunkSize = Math.min(statedBytes, maxOutputLength) + constants.Z_DEFAULT_CHUNK;
  return promisify(gunzip)(archive, { maxOutputLength, chunkSize });
}

function archiveError(
  error: unknown,
  where: string,
  archiveKind: string,
  packCommand: string,
): RenderError {
  const what = `invalid ${archiveKind} archive: ${error instanceof Error ? error.message : "unreadable"}`;
  const expected = `the output of ${packCommand}, at most ${UNPACKED_MIB_MAX} MiB unpacked`;
  return new RenderError({ where, what, expected });
}
