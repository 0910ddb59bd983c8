import { join } from "node:path";
import { LRUCache } from "lru-cache";
import type { Artifact } from "../../../core/config/git/ref.ts";
import {
  isWithin,
  normalizeFolder,
  type TreeEntry,
} from "../../../core/manifests/files/source-tree.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { DIGEST } from "../../../core/manifests/render/published-chart.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { describeValidationError } from "../../../core/model/base/problem.ts";
import { findHighestTags, type TagRules } from "../../../core/model/versions/tags.ts";
import type { CommitRelation, SourcePort } from "../../../ports/source-port.ts";
import { sha256Hex } from "../../digest/digests.ts";
import { unpackArtifact, unpackChart } from "../build/archive.ts";
import { DownloadCache } from "../remote/cache.ts";
import type { Registry } from "../remote/registry.ts";
import type { SignatureVerifier } from "../signatures/verifier.ts";

/**
 * The two revisions used last stay unpacked in memory, which covers the active one and its
 * replacement. Any other is unpacked again from the download cache.
 */
const UNPACKED_REVISIONS_MAX = 2;
const KNOWN_BLOBS_MAX = 200_000;
const KNOWN_TAGS_MAX = 100;
const CHART_LAYER = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";

interface Revision {
  readonly entries: readonly TreeEntry[];
  readonly blobs: ReadonlyMap<string, Buffer>;
}

interface Options {
  readonly artifact: Artifact;
  readonly tagRules: TagRules;
  readonly path: string;
  /** Whether a Helm chart is read as the chart's folder, whatever `mediaType` says, as in Argo CD. */
  readonly readsCharts: boolean;
  readonly workDir: string;
  /** @throws {RenderError} if the registry's host is not allowed. */
  readonly openRegistry: () => Registry;
  readonly verifier: SignatureVerifier | undefined;
}

/**
 * An OCI artifact as a repository without history. A commit's id is the hexadecimal part of the
 * manifest's digest, so the revision that the cluster records can be downloaded again.
 */
export class ArtifactSource implements SourcePort {
  readonly #options: Options;
  readonly #cache: DownloadCache;
  readonly #revisions = new LRUCache<string, Revision>({
    max: UNPACKED_REVISIONS_MAX,
    // Otherwise, evicting a revision that is still loading would fail the load.
    ignoreFetchAbort: true,
    fetchMethod: async (commit) => withSourceErrors(async () => this.#unpack(commit)),
  });
  /** For each blob id, a commit that contains the blob. */
  readonly #commitsByBlob = new LRUCache<string, string>({ max: KNOWN_BLOBS_MAX });
  readonly #tagsByDigest = new LRUCache<string, string>({ max: KNOWN_TAGS_MAX });

  constructor(options: Options) {
    this.#options = options;
    this.#cache = new DownloadCache(join(options.workDir, "artifacts"));
  }

  async findTip(): Promise<string> {
    const digest = await withSourceErrors(async () => this.#resolveDigest());
    const commit = digest.slice(digest.indexOf(":") + 1);
    // The revision may be in memory from before a key was removed.
    await this.#verify(commit);
    await this.#load(commit);
    return commit;
  }

  findTag(commit: string): string | undefined {
    return this.#tagsByDigest.get(`sha256:${commit}`);
  }

  async readTree(commit: string, path = this.#options.path): Promise<readonly TreeEntry[]> {
    const folder = normalizeFolder(path);
    const allEntries = await this.readRepositoryTree(commit);
    const entries = allEntries.filter((entry) => isWithin(entry.path, folder));
    if (entries.length > 0) return entries;
    const message = `${this.#options.artifact.url} has no folder or file ${path}: check source.path of the stack`;
    throw new SourceError("not-found", message);
  }

  async readRepositoryTree(commit: string): Promise<readonly TreeEntry[]> {
    return (await this.#load(commit)).entries;
  }

  async findFile(commit: string, path: string): Promise<TreeEntry | undefined> {
    return (await this.readRepositoryTree(commit)).find((entry) => entry.path === path);
  }

  async readBytes(blob: string): Promise<Uint8Array> {
    const { blobs } = await this.#load(this.#commitsByBlob.get(blob) ?? "");
    const bytes = blobs.get(blob);
    if (bytes === undefined) throw new SourceError("not-found", `the artifact has no blob ${blob}`);
    return bytes;
  }

  async readCommit(commit: string): Promise<{ readonly message: string; readonly author: string }> {
    await this.#verify(commit);
    return { message: "", author: "" };
  }

  async readSignedCommit(commit: string): Promise<string | undefined> {
    return this.#verify(commit);
  }

  async verifySignedCommit(commit: string, signer: string): Promise<void> {
    await this.#verify(commit, signer);
  }

  async relate(commit: string, other: string): Promise<CommitRelation> {
    return Promise.resolve(commit === other ? "same" : "unknown");
  }

  async close(): Promise<void> {
    this.#revisions.clear();
    return Promise.resolve();
  }

  async #resolveDigest(): Promise<string> {
    const { url, digest, semver, tag = "latest" } = this.#options.artifact;
    const registry = this.#options.openRegistry();
    if (digest !== undefined) return digest;
    if (semver === undefined) return registry.resolve(tag);
    const [matchingTag] = findHighestTags(
      await registry.listTags(),
      semver,
      this.#options.tagRules,
    );
    if (matchingTag === undefined) {
      throw new SourceError("not-found", `${url}: no tag matches ${semver}`);
    }
    const resolved = await registry.resolve(matchingTag);
    this.#tagsByDigest.set(resolved, matchingTag);
    return resolved;
  }

  async #verify(commit: string, knownSigner?: string): Promise<string | undefined> {
    const { verifier, openRegistry } = this.#options;
    return withSourceErrors(async () =>
      verifier?.verify(openRegistry, this.#digestOf(commit), knownSigner),
    );
  }

  async #load(commit: string): Promise<Revision> {
    return this.#revisions.forceFetch(commit);
  }

  #digestOf(commit: string): string {
    if (DIGEST.test(`sha256:${commit}`)) return `sha256:${commit}`;
    throw new SourceError("lost-commit", `${this.#options.artifact.url} has no revision ${commit}`);
  }

  async #isChart(commit: string, registry: Registry): Promise<boolean> {
    const types = await this.#cache.get(`layer types of ${commit}`, async () => {
      const layers = await registry.readLayers(`sha256:${commit}`);
      return Buffer.from(JSON.stringify(layers.map(({ mediaType }) => mediaType)));
    });
    return types.includes(CHART_LAYER);
  }

  async #unpack(commit: string): Promise<Revision> {
    const { url, secretRef, certSecretRef } = this.#options.artifact;
    const digest = this.#digestOf(commit);
    await this.#verify(commit);
    const registry = this.#options.openRegistry();
    const isChart = this.#options.readsCharts && (await this.#isChart(commit, registry));
    const mediaType = isChart ? CHART_LAYER : this.#options.artifact.mediaType;
    const key = JSON.stringify([url, commit, mediaType, secretRef, certSecretRef]);
    const archive = await this.#cache.get(key, async () => {
      const layers = await registry.readLayers(digest);
      const layer = layers.find((each) => mediaType === undefined || each.mediaType === mediaType);
      if (layer !== undefined) return registry.readBlob(layer);
      const type = mediaType === undefined ? "" : ` of the type ${mediaType}`;
      throw new SourceError("not-found", `${url}: the artifact has no layer${type}`);
    });
    const unpack = isChart ? unpackChart : unpackArtifact;
    const files = Array.from(await unpack(archive, url), ([path, bytes]) => ({
      entry: { path, kind: "file", oid: sha256Hex(bytes) } as const,
      bytes,
    }));
    for (const { entry } of files) this.#commitsByBlob.set(entry.oid, commit);
    return {
      entries: files.map(({ entry }) => entry).toSorted((a, b) => (a.path < b.path ? -1 : 1)),
      blobs: new Map(files.map(({ entry, bytes }) => [entry.oid, bytes])),
    };
  }
}

async function withSourceErrors<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
    throw new SourceError("not-found", describeValidationError(error.problem));
  }
}
