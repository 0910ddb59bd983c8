import semver from "semver";
import { isLoopback } from "../../../core/config/values/network.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { TreeFile } from "../build/tree.ts";
import { invalidUrlError, type RemoteAccess } from "./access.ts";
import type { DownloadCache } from "./cache.ts";
import { pullFromIndex, pullFromRegistry } from "./charts.ts";
import type { Downloader } from "./downloader.ts";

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

  constructor(access: RemoteAccess, http: Downloader, cache: DownloadCache) {
    this.#access = access;
    this.#http = http;
    this.#cache = cache;
  }

  chart({ repository, name, version }: ChartReference, where: string): TreeFile {
    if (semver.valid(version) === null) {
      const what = `chart ${name} is not pinned: its version is ${JSON.stringify(version)}`;
      const expected = "an exact version, or for a dependency an up-to-date Chart.lock";
      throw new RenderError({ where, what, expected });
    }
    const url = this.#allowedUrl(repository.replace(/^oci:/, "https:").replace(/\/?$/, "/"), where);
    const isRegistry = repository.startsWith("oci:");
    // Like Docker, use plain HTTP for a registry on this machine, unless a CA is configured for it.
    if (isRegistry && isLoopback(url.hostname) && this.#access.caFileFor(url) === undefined) {
      url.protocol = "http:";
    }
    const pull = isRegistry ? pullFromRegistry : pullFromIndex;
    return this.#cached(`${url.origin}${url.pathname}${name}:${version}`, async () =>
      pull(this.#http, { url, name, version, where }),
    );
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
