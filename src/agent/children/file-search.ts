import { mayDeclare, scanProjectNames } from "../../core/children/declarations/plain-folders.ts";
import { hasManifestExtension } from "../../core/manifests/files/selection.ts";
import {
  ancestorsOf,
  normalizeFolder,
  type TreeEntry,
} from "../../core/manifests/files/source-tree.ts";
import { Index } from "../../core/model/base/collections.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { StackPorts } from "../runtime/setup.ts";
import { TimeSlices } from "../runtime/turns.ts";

/** What files show without a render. */
interface Findings {
  readonly mayDeclare: boolean;
  readonly projects: readonly string[];
}

/** One search of Git for declarations. It reads each file once, and takes turns. */
export class FileSearch {
  readonly #source: StackPorts["source"];
  readonly #slices: TimeSlices;
  /** By commit, then by folder. */
  readonly #entries = new Map<string, Index<TreeEntry>>();
  /** By blob. */
  readonly #findings = new Map<string, Findings>();

  constructor({ clock, source }: StackPorts) {
    this.#source = source;
    this.#slices = new TimeSlices(() => clock.now());
  }

  /** The entries below a folder. None if the commit cannot be read. */
  async list(commit: string, path: string): Promise<readonly TreeEntry[]> {
    const index = this.#entries.get(commit) ?? new Index<TreeEntry>();
    if (!this.#entries.has(commit)) {
      this.#entries.set(commit, index);
      const tree = await this.#source.readRepositoryTree(commit).catch(tolerate(SourceError));
      for (const entry of tree ?? []) {
        for (const folder of ancestorsOf(entry.path)) index.add(folder, entry);
      }
    }
    return [...index.get(normalizeFolder(path))];
  }

  async read(entries: readonly TreeEntry[]): Promise<Findings> {
    const all: Findings[] = [];
    for (const entry of entries) {
      if (entry.kind !== "file" || !hasManifestExtension(entry)) continue;
      if (this.#slices.isOver) await this.#slices.next();
      const findings = this.#findings.get(entry.oid) ?? (await this.#scan(entry.oid));
      this.#findings.set(entry.oid, findings);
      all.push(findings);
    }
    return {
      mayDeclare: all.some((each) => each.mayDeclare),
      projects: all.flatMap((each) => each.projects),
    };
  }

  async #scan(oid: string): Promise<Findings> {
    const bytes = await this.#source.readBytes(oid).catch(tolerate(SourceError));
    if (bytes === undefined) return { mayDeclare: true, projects: [] };
    const text = new TextDecoder().decode(bytes);
    return { mayDeclare: mayDeclare(text), projects: scanProjectNames(text) };
  }
}
