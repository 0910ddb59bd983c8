import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { setImmediate } from "node:timers/promises";
import pLimit from "p-limit";
import { ancestorsOf, isWithin } from "../../../core/manifests/files/source-tree.ts";
import { isNonManifestFile } from "../../../core/manifests/files/unread-input.ts";
import { hideSecrets } from "../../../core/manifests/inputs/placeholders.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { toPortableJson } from "../../../core/manifests/yaml/strings.ts";
import { sha256Hex } from "../../digest/digests.ts";
import type { Sops } from "../sops/sops.ts";
import { unpackChart } from "./archive.ts";
import { isLfsPointer, rejectLfsPointer } from "./lfs.ts";
import type { TreeFile } from "./tree.ts";

const FILES_MAX = 50_000;
const MIB_MAX = 256;
const CONCURRENT_READS_MAX = 16;
/**
 * How many files to write before yielding to the event loop. Writes are synchronous, which is
 * several times faster for small files.
 */
const WRITES_PER_TURN = 200;

/** The folder of a build that holds the files of the stack's repository. */
export const REPOSITORY_FOLDER = "repository";

/**
 * How a file is prepared for a build. Decryption applies only to SOPS files. `decrypt-template`
 * also escapes `{{` in the decrypted lines. `unpack` turns a chart archive into a folder.
 */
export type InputHandling = "copy" | "decrypt" | "decrypt-template" | "unpack";

export type Files = ReadonlyMap<string, Buffer>;

interface LoadedInputs {
  /**
   * The contents as stored in Git. In generated files, secret values from the stack's settings are
   * replaced by placeholders.
   */
  readonly files: Files;
  /**
   * The plaintext of encrypted files, and of generated files if the stack's settings have secret
   * values. These replace their entries in `files` for the build.
   */
  readonly decrypted: Files;
  readonly secrets: readonly string[];
  /**
   * The Git LFS pointers among non-manifest files such as images, by path in the repository. They
   * are an error only if the build copies them into its output.
   */
  readonly lfsPointers: Files;
}

/**
 * The files that one build may read, by their path in its scratch folder. Nothing is read or
 * downloaded until `load`.
 */
export class BuildInputs {
  /** See `RenderContext.isDeferrable`. */
  readonly isDeferrable: boolean;
  readonly #where: string;
  readonly #files = new Map<
    string,
    { readonly file: TreeFile; readonly handling: InputHandling }
  >();
  readonly #decryptedRepositoryPaths = new Set<string>();
  readonly #symlinks = new Map<string, string>();
  readonly #generatedTextPaths = new Set<string>();
  readonly #derivations = new Map<string, (files: Files) => Promise<Files>>();
  readonly #settingsSecrets: readonly string[];

  /**
   * @param secrets Secret values in the stack's settings, which may occur in generated files and
   * arguments.
   */
  constructor(where: string, secrets: readonly string[] = [], isDeferrable = false) {
    this.isDeferrable = isDeferrable;
    this.#where = where;
    this.#settingsSecrets = secrets;
  }

  /** Replaces the secret values from the stack's settings with placeholders. */
  withoutSecrets(text: string): string {
    const escaped = this.#settingsSecrets.map((each) => toPortableJson(each).slice(1, -1));
    return hideSecrets(text, [...this.#settingsSecrets, ...escaped]);
  }

  add(path: string, file: TreeFile, handling: InputHandling = "copy"): void {
    // A file may be added again, as when a chart is used twice. It must stay marked for decryption.
    if (this.#files.get(path)?.handling === "decrypt") return;
    this.#files.set(path, { file, handling });
    if (this.#files.size > FILES_MAX) throw this.#tooLargeError(`${FILES_MAX} files`);
  }

  /** Adds a file that Lockstep generated, in place of any other at this path. */
  addText(path: string, text: string): void {
    this.#generatedTextPaths.add(path);
    this.replace(path, { path, id: text, read: async () => Buffer.from(text) });
  }

  /**
   * Adds files that are made from the other inputs, once those are decrypted.
   * @param id Identifies all that `derive` depends on besides them.
   */
  addDerived(id: string, derive: (files: Files) => Promise<Files>): void {
    this.#derivations.set(id, derive);
  }

  /** Adds a file in place of any other at this path. */
  replace(path: string, file: TreeFile): void {
    this.#files.set(path, { file, handling: "copy" });
  }

  fileAt(path: string): TreeFile | undefined {
    return this.#files.get(path)?.file;
  }

  addLink(path: string, target: string): void {
    this.#symlinks.set(path, posix.relative(posix.dirname(path), target) || ".");
  }

  /** Whether `load` decrypted this file of the repository. */
  wasDecrypted(repositoryPath: string): boolean {
    return this.#decryptedRepositoryPaths.has(repositoryPath);
  }

  repositoryPaths(): ReadonlySet<string> {
    return new Set(Array.from(this.#files.values(), ({ file }) => file.path));
  }

  /** The original paths of the files in one folder of the build, except generated files. */
  originalPathsIn(folder: string): readonly string[] {
    return [...this.#files]
      .filter(([path]) => isWithin(path, folder) && !this.#generatedTextPaths.has(path))
      .map(([, { file }]) => file.path);
  }

  /** Identifies the inputs together with the arguments of the build. */
  digest(args: readonly string[]): string {
    const files = Array.from(this.#files, ([path, { file }]) => [path, file.path, file.id]);
    return sha256Hex(
      JSON.stringify([args, files, [...this.#symlinks], ...this.#derivations.keys()]),
    );
  }

  async load(sops: Pick<Sops, "decrypt">): Promise<LoadedInputs> {
    const files = new Map<string, Buffer>();
    const decrypted = new Map<string, Buffer>();
    const lfsPointers = new Map<string, Buffer>();
    const limit = pLimit(CONCURRENT_READS_MAX);
    let totalBytes = 0;
    const reads = Array.from(this.#files, async ([path, { file, handling }]) =>
      limit(async () => {
        const bytes = await file.read();
        if (handling !== "copy" || !isNonManifestFile(file.path)) {
          rejectLfsPointer(file.path, bytes);
        } else if (isLfsPointer(bytes)) lfsPointers.set(file.path, bytes);
        const bytesByName =
          handling === "unpack" ? await unpackChart(bytes, file.path) : new Map([[".", bytes]]);
        for (const [name, fileBytes] of bytesByName) {
          totalBytes += fileBytes.length;
          if (totalBytes > MIB_MAX * 2 ** 20) throw this.#tooLargeError(`${MIB_MAX} MiB`);
          const filePath = posix.join(path, name);
          // A file that was added separately overrides the file at the same path in the archive.
          if (filePath === path || !this.#files.has(filePath)) files.set(filePath, fileBytes);
        }
        const plaintext = handling.startsWith("decrypt")
          ? await sops.decrypt(file.path, bytes)
          : undefined;
        if (plaintext === undefined) return [];
        this.#decryptedRepositoryPaths.add(file.path);
        decrypted.set(
          path,
          handling === "decrypt" ? plaintext.bytes : escapeTemplate(bytes, plaintext.bytes),
        );
        return plaintext.secrets;
      }),
    );
    // Wait for all reads, so that `Promise.all` throws the first failure in input order rather than
    // the fastest. A retry then reports the same error.
    await Promise.allSettled(reads);
    const secrets = [...new Set([...(await Promise.all(reads)).flat(), ...this.#settingsSecrets])];
    for (const path of this.#settingsSecrets.length === 0 ? [] : this.#generatedTextPaths) {
      const bytes = files.get(path);
      if (bytes === undefined || decrypted.has(path)) continue;
      decrypted.set(path, bytes);
      files.set(path, Buffer.from(this.withoutSecrets(String(bytes))));
    }
    await this.#derive(files, decrypted);
    return { files, decrypted, secrets, lfsPointers };
  }

  async #derive(files: Map<string, Buffer>, decrypted: Map<string, Buffer>): Promise<void> {
    if (this.#derivations.size === 0) return;
    const plaintext = new Map([...files, ...decrypted]);
    const hasPlaintext = decrypted.size > 0;
    for (const derive of this.#derivations.values()) {
      const derived = hasPlaintext ? await derive(plaintext) : [];
      for (const [path, bytes] of derived) decrypted.set(path, bytes);
      try {
        for (const [path, bytes] of await derive(files)) files.set(path, bytes);
      } catch (error) {
        // Ciphertext need not be valid input. It only serves to check an error message for secrets.
        if (!hasPlaintext || !(error instanceof RenderError)) throw error;
      }
    }
  }

  /** @param writtenFiles What an earlier call wrote to the folder. Only the changes are written. */
  async write(folder: string, files: Files, writtenFiles?: Files): Promise<void> {
    const paths = new Set([...files.keys(), ...this.#symlinks.keys()]);
    const conflictingPath = [...paths].find((path) =>
      ancestorsOf(path).some((each) => each === ".." || paths.has(each)),
    );
    if (conflictingPath !== undefined) {
      const what = `cannot create ${conflictingPath}: part of its path is not a folder`;
      throw new RenderError({ where: this.#where, what, expected: "a folder in that place" });
    }
    for (const parent of new Set(Array.from(paths, dirname))) {
      mkdirSync(join(folder, parent), { recursive: true });
    }
    const changedFiles = [...files].filter(([path, bytes]) => writtenFiles?.get(path) !== bytes);
    for (const [index, [path, bytes]] of changedFiles.entries()) {
      writeFileSync(join(folder, path), bytes);
      if (index % WRITES_PER_TURN === 0) await setImmediate();
    }
    if (writtenFiles !== undefined) return;
    // Create the symlinks last, so that no file is written through a symlink.
    for (const [path, target] of this.#symlinks) {
      if (!files.has(path)) symlinkSync(target, join(folder, path));
    }
  }

  #tooLargeError(limit: string): RenderError {
    const what = `the build reads more than ${limit}`;
    return new RenderError({ where: this.#where, what, expected: "several smaller builds" });
  }
}

/**
 * Escapes `{{` in decrypted lines, so that Go templates print them unchanged. Lines that were never
 * encrypted keep their template actions.
 */
function escapeTemplate(encrypted: Buffer, plaintext: Buffer): Buffer {
  const linesInGit = new Set(
    String(encrypted)
      .split("\n")
      .map((line) => line.trim()),
  );
  const lines = String(plaintext)
    .split("\n")
    .map((line) => (linesInGit.has(line.trim()) ? line : line.replaceAll("{{", '{{"{{"}}')));
  return Buffer.from(lines.join("\n"));
}
