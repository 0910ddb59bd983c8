import { mkdir, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseLooseVersion } from "../../../core/model/versions/version.ts";
import { sha256Hex } from "../../digest/digests.ts";
import {
  findProgram,
  type Host,
  isolatedVariables,
  type Program,
  runProgram,
} from "../process/program.ts";
import { withScratchFolder } from "../process/scratch.ts";
import type { RemoteAccess } from "./access.ts";
import { PROXIED_HOST, type ProxyRequest, type ProxyResponse, withProxy } from "./chart-proxy.ts";
import {
  checkStatus,
  type Download,
  type Downloader,
  downloadError,
  resolveLink,
} from "./downloader.ts";
import { type IndexEntry, IndexReader } from "./index-reader.ts";
import { Registry } from "./registry.ts";

const TIMEOUT_MS = 60_000;
const MESSAGE_LENGTH_MAX = 500;

/** A chart in the repository or registry at `url`, which ends in a slash. */
export interface RemoteChart extends Download {
  readonly name: string;
  /** An exact version or a range. */
  readonly version: string;
}

/**
 * Downloads charts by version. To choose among the entries of an index, it runs `helm pull` behind a
 * proxy on loopback. `Downloader` sends every request that leaves the machine.
 */
export class ChartPuller {
  readonly #helm: Program;
  readonly #programHost: Host;
  readonly #access: RemoteAccess;
  readonly #http: Downloader;

  constructor(helm: Program, host: Host, access: RemoteAccess, http: Downloader) {
    this.#helm = helm;
    this.#programHost = host;
    this.#access = access;
    this.#http = http;
  }

  async pull(chart: RemoteChart): Promise<Buffer> {
    const archive =
      chart.isRegistry === true
        ? await this.#pullFromRegistry(chart)
        : await this.#pullFromIndex(chart);
    // Check the gzip magic number: without a digest, a proxy's login page would be cached as the
    // chart.
    if (archive.toString("hex", 0, 2) === "1f8b") return archive;
    throw downloadError(chart, `${chart.name} ${chart.version} is not a chart archive`);
  }

  /** The version that Helm would pull from an index. The chart is not downloaded. */
  async resolve(chart: RemoteChart): Promise<string> {
    return (await this.#chooseIndexEntry(chart)).entry.version;
  }

  /** The chart's entries in its repository's index, and in `via` the URLs that led to the index. */
  async readIndex({
    url,
    name,
    where,
  }: RemoteChart): Promise<{ entries: readonly IndexEntry[]; via: readonly URL[] }> {
    const download = { url: new URL("index.yaml", url), where };
    const reader = new IndexReader(name, download);
    const response = await this.#http.getIndex({
      ...download,
      onChunk: (chunk) => reader.write(chunk),
    });
    checkStatus(response, where);
    return { entries: await reader.end(), via: [...response.via, response.url] };
  }

  async #pullFromIndex(chart: RemoteChart): Promise<Buffer> {
    const { where } = chart;
    const { entry, via } = await this.#chooseIndexEntry(chart);
    const [, registry, name = "", tag = ""] =
      /^oci:(\/\/.+\/)(\w[^/]*):([^/:]+)$/.exec(entry.link) ?? [];
    if (registry !== undefined) {
      const url = this.#access.registryUrl(resolveLink(`https:${registry}`, chart.url, where));
      // `registryUrl` may have switched to HTTP. Check again, because an index on HTTPS must not
      // lead to a registry on HTTP.
      const checkedUrl = resolveLink(url.href, chart.url, where);
      return this.#pullFromRegistry({ url: checkedUrl, via, where, name, version: tag });
    }
    const download = { url: resolveLink(entry.link, chart.url, where), via, where };
    const archive = await this.#http.read(download);
    checkDigest(archive, entry, download);
    return archive;
  }

  /**
   * Lets Helm choose an entry of the repository's index, without downloading the chart.
   * `filterIndex` gives each entry a unique path. The proxy answers Helm's download with that path
   * in place of an archive, so the file that Helm saves shows which entry it chose.
   *
   * @returns the entry, and in `via` the URLs that led to the index.
   */
  async #chooseIndexEntry(chart: RemoteChart): Promise<{ entry: IndexEntry; via: readonly URL[] }> {
    const { name, version, where } = chart;
    const download = { url: new URL("index.yaml", chart.url), where };
    const { entries, via } = await this.readIndex(chart);
    const unlisted = `it does not list ${name} ${version}`;
    if (entries.length === 0) throw downloadError(download, unlisted);
    const exactEntry = findExactEntry(entries, version);
    if (exactEntry !== undefined) return { entry: exactEntry, via };
    const pullResult = await this.#runHelmPull(chart, filterIndex(entries, name));
    const savedPath = pullResult.ok ? String(pullResult.file) : undefined;
    const entry = entries.find((_, position) => pathOf(position) === savedPath);
    if (entry !== undefined) return { entry, via };
    const isUnlisted = pullResult.ok || pullResult.message.includes("not found");
    throw downloadError(download, isUnlisted ? unlisted : pullResult.message);
  }

  async #pullFromRegistry(chart: RemoteChart): Promise<Buffer> {
    const registry = new Registry(this.#http, { ...chart, url: new URL(chart.name, chart.url) });
    return registry.readChart(await registry.resolve(chart.version));
  }

  /** Runs `helm pull` on this index, and returns the file that it saved. */
  async #runHelmPull(
    { name: chartName, version, where }: RemoteChart,
    index: string,
  ): Promise<{ ok: true; file: Buffer } | { ok: false; message: string }> {
    const args = ["pull", `--version=${version}`, `--repo=http://${PROXIED_HOST}`, "--", chartName];
    async function relay({ url }: ProxyRequest): Promise<ProxyResponse> {
      return { body: url.pathname === "/index.yaml" ? index : url.pathname };
    }
    const { variables, scratchParents } = this.#programHost;
    const path = await findProgram(this.#helm, variables, where);
    return withScratchFolder(scratchParents, async (home) => {
      const cwd = join(home, "pulled");
      await mkdir(cwd);
      const result = await withProxy(relay, async (proxy) => {
        const env = isolatedVariables(home, proxy);
        const invocation = { path, args, cwd, env, timeoutMs: TIMEOUT_MS, where };
        return runProgram({ ...invocation, purpose: "fetch" }, { variables });
      });
      if (!result.ok) return { ok: false, message: describeFailure(result.stderr) };
      const [name] = await readdir(cwd);
      if (name === undefined) return { ok: false, message: "helm saved no file" };
      return { ok: true, file: await readFile(join(cwd, name)) };
    });
  }
}

/**
 * The entry with exactly this version, if it is the only one and usable. It leaves Helm nothing to choose.
 * Source: `IndexFile.Get` in pkg/repo in github.com/helm/helm.
 */
function findExactEntry(entries: readonly IndexEntry[], version: string): IndexEntry | undefined {
  const [entry, ...others] = entries.filter((each) => each.version === version);
  const isUsable = entry?.link !== "" && parseLooseVersion(version) !== undefined;
  return isUsable && others.length === 0 ? entry : undefined;
}

/**
 * Builds an index of one chart, whose links lead to the proxy. It is built from parsed entries, so
 * that no original address can reach Helm.
 */
function filterIndex(entries: readonly IndexEntry[], name: string): string {
  const versions = entries.map(({ version, link }, position) => ({
    name,
    version,
    urls: link === "" ? [] : [`http://${PROXIED_HOST}${pathOf(position)}`],
  }));
  return JSON.stringify({ apiVersion: "v1", entries: { [name]: versions } });
}

function pathOf(position: number): string {
  return `/${position}.tgz`;
}

/** Compares an archive with its digest in the index, which Helm does not do. */
function checkDigest(archive: Buffer, { digest }: IndexEntry, download: Download): void {
  const actual = sha256Hex(archive);
  if (digest === "" || digest.toLowerCase() === actual) return;
  throw downloadError(
    download,
    `the content does not match its published digest: index.yaml has ${digest.slice(0, 128)}, the archive has ${actual}; ` +
      "ask the publisher to run helm repo index, or check the archive and commit it to charts/",
  );
}

/** Helm's error on one line, without the warnings before it. */
function describeFailure(stderr: string): string {
  const message = stderr.slice(Math.max(0, stderr.search(/^error: /im))).replace(/^error: /i, "");
  return `helm failed: ${message.replace(/\s+/g, " ").trim().slice(0, MESSAGE_LENGTH_MAX)}`;
}
