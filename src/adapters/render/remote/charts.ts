import { parse } from "yaml";
import { isJsonObject, type Json, listAt, textAt } from "../../../core/model/object/json.ts";
import { sha256Hex } from "../../digest/digests.ts";
import {
  bodyOf,
  type Download,
  type Downloader,
  downloadError,
  resolveLink,
} from "./downloader.ts";

const MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";
/** The media types of a chart layer. Helm pushed the second one before 3.7. */
const CHART_LAYER_TYPES = new Set([
  "application/vnd.cncf.helm.chart.content.v1.tar+gzip",
  "application/tar+gzip",
]);

interface Chart {
  /** The repository, ending in a slash. */
  readonly url: URL;
  readonly name: string;
  readonly version: string;
  readonly where: string;
}

/** Downloads a chart that the repository's `index.yaml` lists. */
export async function pullFromIndex(http: Downloader, chart: Chart): Promise<Buffer> {
  const { name, version, where } = chart;
  const indexDownload = { url: new URL("index.yaml", chart.url), where };
  const text = String(await http.read(indexDownload));
  const entry = listAt(parseResponse(narrowIndex(text, name), indexDownload), "entries", name).find(
    (each) => textAt(each, "version")?.replace(/^v/, "") === version.replace(/^v/, ""),
  );
  const link = textAt(entry, "urls", 0);
  if (link === undefined) throw downloadError(indexDownload, `it does not list ${name} ${version}`);
  const [, registry, tag] = /^oci:(\/\/.+\/)[^/]+:([^/:]+)$/.exec(link) ?? [];
  if (registry !== undefined && tag !== undefined) {
    return pullFromRegistry(http, {
      ...chart,
      url: resolveLink(registry, chart.url, where),
      version: tag,
    });
  }
  return readVerified(
    http,
    { url: resolveLink(link, chart.url, where), where },
    textAt(entry, "digest"),
  );
}

/** Downloads a chart by the OCI distribution protocol. */
export async function pullFromRegistry(http: Downloader, chart: Chart): Promise<Buffer> {
  const { name, version, where } = chart;
  const base = new URL(`/v2${chart.url.pathname}${name}/`, chart.url);
  if (base.host === "docker.io") base.host = "registry-1.docker.io";
  // A tag cannot contain "+", so Helm stores it as "_".
  const url = new URL(`manifests/${version.replace("+", "_")}`, base);
  const manifestDownload = { url, where, accept: MANIFEST_TYPE };
  const firstResponse = await http.get(manifestDownload);
  const challenge = String(firstResponse.headers["www-authenticate"]);
  const needsToken = firstResponse.status === 401 && /^bearer /i.test(challenge);
  const bearer = needsToken ? await requestToken(http, challenge, manifestDownload) : undefined;
  // The registry may have redirected to another one, and the token is valid only there.
  const body = needsToken
    ? await http.read({ ...manifestDownload, url: firstResponse.url, bearer })
    : bodyOf(firstResponse, where);
  const layer = listAt(parseResponse(String(body), manifestDownload), "layers").find((each) =>
    CHART_LAYER_TYPES.has(textAt(each, "mediaType") ?? ""),
  );
  const digest = textAt(layer, "digest") ?? "";
  if (!/^sha256:[0-9a-f]{64}$/.test(digest)) {
    throw downloadError(manifestDownload, "it is not a Helm chart");
  }
  const blobUrl = new URL(`../blobs/${digest}`, needsToken ? firstResponse.url : url);
  return readVerified(http, { url: blobUrl, where, bearer }, digest);
}

async function requestToken(
  http: Downloader,
  challenge: string,
  manifestDownload: Download,
): Promise<string | undefined> {
  const fields = new Map(
    Array.from(challenge.matchAll(/(\w+)="([^"]*)"/g), ([, key, value]) => [key, value]),
  );
  const url = resolveLink(fields.get("realm") ?? "", manifestDownload.url, manifestDownload.where);
  for (const key of ["service", "scope"]) {
    const value = fields.get(key);
    if (value !== undefined) url.searchParams.set(key, value);
  }
  const download = { url, where: manifestDownload.where };
  const response = parseResponse(String(await http.read(download)), download);
  return textAt(response, "token") ?? textAt(response, "access_token");
}

async function readVerified(http: Downloader, download: Download, digest = ""): Promise<Buffer> {
  const bytes = await http.read(download);
  if (digest !== "" && digest.replace(/^sha256:/, "") !== sha256Hex(bytes)) {
    throw downloadError(download, "the content does not match its published digest");
  }
  // Check the gzip magic number: without a digest, a proxy's login page would be cached as the
  // chart.
  if (bytes.toString("hex", 0, 2) !== "1f8b") {
    throw downloadError(download, "it is not a chart archive");
  }
  return bytes;
}

/**
 * Extracts one chart's entries from an index in Helm's own layout, before parsing. Public indexes
 * reach tens of megabytes.
 */
function narrowIndex(text: string, name: string): string {
  const start = text.indexOf(`\n  ${name}:\n`);
  if (start < 0) return text;
  const length = text.slice(start + 1).search(/\n(?: {2})?[^\s#-]/);
  return `entries:${text.slice(start, length < 0 ? undefined : start + length + 1)}`;
}

function parseResponse(text: string, download: Download): Json {
  try {
    const value: unknown = text.startsWith('{"')
      ? JSON.parse(text)
      : parse(text, { schema: "failsafe", logLevel: "error", uniqueKeys: false });
    return isJsonObject(value) ? value : null;
  } catch {
    throw downloadError(download, "the response is not valid YAML or JSON");
  }
}
