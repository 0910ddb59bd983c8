import pLimit from "p-limit";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  hasFloatingVersion,
  isExactVersion,
  splitDigest,
} from "../../../core/manifests/render/published-chart.ts";
import { type PublishedChart } from "../../../core/manifests/render/settings.ts";
import { UnpinnedError } from "../../../core/manifests/render/unpinned.ts";
import { sha256Hex } from "../../digest/digests.ts";
import type { TreeFile } from "../build/tree.ts";
import { invalidUrlError, type RemoteAccess } from "./access.ts";
import type { DownloadCache } from "./cache.ts";
import type { ChartPuller, RemoteChart } from "./chart-puller.ts";
import { type Downloader, downloadError } from "./downloader.ts";
import type { IndexEntry } from "./index-reader.ts";
import { Registry } from "./registry.ts";

const CONCURRENT_PULLS_MAX = 4;
/** Matches a version number or a commit id in a URL, as a sign that its content is fixed. */
const PINNED_VERSION = /\d\.\d|\b[0-9a-f]{40}\b/;

type ChartReference = Pick<PublishedChart, "repository" | "name" | "version" | "followTag">;

/**
 * Provides charts and files at fixed versions. Each is downloaded and cached when a build first
 * reads it.
 */
export class Downloads {
  readonly #access: RemoteAccess;
  readonly #http: Downloader;
  readonly #cache: DownloadCache;
  readonly #puller: ChartPuller;
  readonly #limitPulls = pLimit(CONCURRENT_PULLS_MAX);

  constructor(access: RemoteAccess, http: Downloader, cache: DownloadCache, puller: ChartPuller) {
    this.#access = access;
    this.#http = http;
    this.#cache = cache;
    this.#puller = puller;
  }

  chart(reference: ChartReference, where: string): TreeFile {
    const { name, version } = reference;
    const { digest } = splitDigest(version);
    if (digest !== undefined) {
      const chart = this.#toAllowedChart(reference, where);
      const registry = this.#registryOf(chart);
      return this.#cachedFile(`${chart.url.href}${name}@${digest}`, async () =>
        this.#limitPulls(async () => registry.readChart(digest)),
      );
    }
    if (!isExactVersion(reference)) {
      const what = `chart ${name} is not pinned: its version is ${JSON.stringify(version)}`;
      throw new UnpinnedError(
        where,
        what,
        "an exact version, for a dependency an up-to-date Chart.lock",
      );
    }
    const chart = this.#toAllowedChart(reference, where);
    return this.#cachedFile(
      `${chart.url.origin}${chart.url.pathname}${name}:${version}`,
      async () => this.#limitPulls(async () => this.#puller.pull(chart)),
    );
  }

  /** Asks an index for the version that Helm would choose from a range. The answer is not cached. */
  async resolveVersion(reference: ChartReference, where: string): Promise<string> {
    const chart = this.#toAllowedChart(reference, where);
    return this.#limitPulls(async () => this.#puller.resolve(chart));
  }

  async listIndexEntries(reference: ChartReference, where: string): Promise<readonly IndexEntry[]> {
    const chart = this.#toAllowedChart(reference, where);
    return (await this.#limitPulls(async () => this.#puller.readIndex(chart))).entries;
  }

  async listTags(reference: ChartReference, where: string): Promise<readonly string[]> {
    const registry = this.openRegistry(reference, where);
    return this.#limitPulls(async () => registry.listTags());
  }

  /** Asks a registry for the digest of a chart's tag. The answer is cached unless the tag may move. */
  async resolveDigest(reference: ChartReference, where: string): Promise<string> {
    const chart = this.#toAllowedChart(reference, where);
    const { url, name, version } = chart;
    const registry = this.#registryOf(chart);
    const cachedDigest = this.#cachedFile(`digest of ${url.href}${name}:${version}`, async () =>
      Buffer.from(await this.#limitPulls(async () => registry.resolve(version))),
    );
    return hasFloatingVersion(reference)
      ? registry.resolve(version)
      : String(await cachedDigest.read());
  }

  /** @throws {RenderError} unless the chart is in a registry on an allowed host. */
  openRegistry(reference: ChartReference, where: string): Registry {
    return this.#registryOf(this.#toAllowedChart(reference, where));
  }

  /** @param digest From `resolveFile`, for a URL without a version. */
  file(address: string, where: string, digest?: string): TreeFile {
    const url = parseUrl(address, where);
    const path = url.origin + url.pathname;
    // This comes before the host's check, so that `validate --offline` reports it.
    if (digest === undefined && !PINNED_VERSION.test(url.pathname + url.search)) {
      const pin = "a URL that contains a version number or a commit";
      throw new UnpinnedError(where, `${path} is not pinned`, pin);
    }
    this.#access.check(url, where);
    this.#access.recordDownload(url);
    const file = this.#cachedFile(fileIdOf(url, digest), async () => {
      const body = await this.#http.read({ url, where });
      if (digest === undefined || digest === `sha256:${sha256Hex(body)}`) return body;
      throw downloadError({ url, where }, `it no longer has the digest ${digest}`);
    });
    return { ...file, path };
  }

  /** Downloads a file that may change, and caches it under the digest that it returns. */
  async resolveFile(address: string, where: string): Promise<string> {
    const url = this.#allowedUrl(address, where);
    const body = await this.#http.read({ url, where });
    const digest = `sha256:${sha256Hex(body)}`;
    await this.#cache.get(fileIdOf(url, digest), async () => body);
    return digest;
  }

  /**
   * A JSON schema. Its URL need not contain a version, because a schema does not change the
   * rendered output.
   */
  schema(address: string, where: string): TreeFile {
    const url = this.#allowedUrl(address, where);
    return this.#cachedFile(url.href, async () => this.#http.read({ url, where }));
  }

  #registryOf({ url, name, where, isRegistry }: RemoteChart): Registry {
    if (isRegistry === true) return new Registry(this.#http, { url: new URL(name, url), where });
    const what = `chart ${name} has no digest, because it is not in a registry`;
    throw new RenderError({ where, what, expected: "an oci:// repository" });
  }

  #toAllowedChart({ repository, name, version }: ChartReference, where: string): RemoteChart {
    const url = this.#allowedUrl(repository.replace(/^oci:/, "https:").replace(/\/?$/, "/"), where);
    const isRegistry = repository.startsWith("oci:");
    return {
      url: isRegistry ? this.#access.registryUrl(url) : url,
      isRegistry,
      name,
      version,
      where,
    };
  }

  #allowedUrl(address: string, where: string): URL {
    const url = parseUrl(address, where);
    this.#access.check(url, where);
    this.#access.recordDownload(url);
    return url;
  }

  #cachedFile(id: string, download: () => Promise<Buffer>): TreeFile {
    return { path: id, id, read: async () => this.#cache.get(id, download) };
  }
}

function parseUrl(address: string, where: string): URL {
  const url = /^https?:\/\//i.test(address) && URL.canParse(address) ? new URL(address) : undefined;
  if (url !== undefined && url.username + url.password === "") return url;
  throw invalidUrlError(where, "a full https:// or oci://");
}

function fileIdOf(url: URL, digest: string | undefined): string {
  return digest === undefined ? url.href : `${url.href} ${digest}`;
}
