import pLimit from "p-limit";
import semver from "semver";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { TreeFile } from "../build/tree.ts";
import { invalidUrlError, type RemoteAccess } from "./access.ts";
import type { DownloadCache } from "./cache.ts";
import type { ChartPuller, RemoteChart } from "./chart-puller.ts";
import type { Downloader } from "./downloader.ts";

const CONCURRENT_PULLS_MAX = 4;
/** A version number or a commit. */
const PINNED_VERSION = /\d+\.\d+|\b[0-9a-f]{40}\b/;

interface ChartReference {
  readonly repository: string;
  readonly name: string;
  readonly version: string;
}

/** Pinned charts and files. Each is downloaded when a build first reads it. */
export class Downloads {
  readonly #access: RemoteAccess;
  readonly #http: Downloader;
  readonly #cache: DownloadCache;
  readonly #puller: ChartPuller;
  readonly #pulls = pLimit(CONCURRENT_PULLS_MAX);

  constructor(access: RemoteAccess, http: Downloader, cache: DownloadCache, puller: ChartPuller) {
    this.#access = access;
    this.#http = http;
    this.#cache = cache;
    this.#puller = puller;
  }

  chart(reference: ChartReference, where: string): TreeFile {
    const { name, version } = reference;
    if (semver.valid(version) === null) {
      const what = `chart ${name} is not pinned: its version is ${JSON.stringify(version)}`;
      const expected = "an exact version, or for a dependency an up-to-date Chart.lock";
      throw new RenderError({ where, what, expected });
    }
    const chart = this.#locate(reference, where);
    return this.#cached(`${chart.url.origin}${chart.url.pathname}${name}:${version}`, async () =>
      this.#pulls(async () => this.#puller.pull(chart)),
    );
  }

  /**
   * Asks the repository for the version that Helm would choose from a range. The answer is not cached.
   * For an exact version, a registry is not asked whether it exists.
   */
  async resolveVersion(reference: ChartReference, where: string): Promise<string> {
    const chart = this.#locate(reference, where);
    return this.#pulls(async () => this.#puller.resolve(chart));
  }

  file(address: string, where: string): TreeFile {
    const url = this.#allowedUrl(address, where);
    const path = url.origin + url.pathname;
    if (!PINNED_VERSION.test(url.pathname + url.search)) {
      const expected = "a URL that contains a version number or a commit";
      throw new RenderError({ where, what: `${path} is not pinned`, expected });
    }
    return { ...this.#cached(url.href, async () => this.#http.read({ url, where })), path };
  }

  #locate({ repository, name, version }: ChartReference, where: string): RemoteChart {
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
    const url =
      /^https?:\/\//i.test(address) && URL.canParse(address) ? new URL(address) : undefined;
    if (url === undefined || url.username + url.password !== "") {
      throw invalidUrlError(where, "a full https:// or oci://");
    }
    this.#access.check(url, where);
    return url;
  }

  #cached(id: string, download: () => Promise<Buffer>): TreeFile {
    return { path: id, id, read: async () => this.#cache.get(id, download) };
  }
}
