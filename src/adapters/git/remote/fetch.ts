import { getRemoteInfo2 } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { GitRef } from "../store/refs.ts";
import { PackStream } from "../transport/pack-stream.ts";
import { PKT_FLUSH, renderPktLine } from "../transport/pkt-line.ts";
import { bodyFrom, isomorphicGitUrl } from "../transport/transport.ts";
import type { Remote } from "./remote.ts";

export const NO_FILES = "blob:none";

const SERVICE = "git-upload-pack";
const VERSION_2 = { "Git-Protocol": "version=2" };
const PKT_DELIMITER = Buffer.from("0001", "latin1");
/** Azure DevOps refuses a client without `multi_ack_detailed`. */
const VERSION_0_CAPABILITIES = [
  "multi_ack_detailed",
  "no-done",
  "side-band-64k",
  "ofs-delta",
  "no-progress",
  "shallow",
];

export interface PackRequest {
  /** An object that is wanted by its id alone has an empty `ref`. */
  readonly wants: readonly GitRef[];
  readonly depth?: number | undefined;
  /** Such as `blob:none`. It is used only if the server may also serve the files that it leaves out. */
  readonly filter?: string | undefined;
  /** Commits that the clone has. */
  readonly haves?: readonly string[];
  /** Commits whose parents the clone lacks. */
  readonly shallow?: readonly string[];
  /** Whether an unfiltered pack may build on the files of `haves`. Only then does a `depth` omit them. */
  readonly mayBeThin?: boolean;
}

export interface PackResponse {
  /** The `wants` as they were requested: a ref may have moved since it was listed. */
  readonly wants: readonly GitRef[];
  readonly shallow: readonly string[];
  readonly unshallow: readonly string[];
  readonly isFiltered: boolean;
}

interface Offer {
  readonly isVersion2: boolean;
  readonly capabilities: ReadonlySet<string>;
  /** The ids by ref. Version 2 lists none. */
  readonly refs: ReadonlyMap<string, string>;
}

/**
 * Asks for a pack, and passes on its bytes as they arrive. isomorphic-git would collect them in
 * memory, and knows no filters. `git fetch` takes too long to start: see the README of `adapters`.
 *
 * @see https://git-scm.com/docs/protocol-v2#_fetch
 * @see https://git-scm.com/docs/pack-protocol#_packfile_negotiation
 */
export async function fetchPack(
  remote: Remote,
  request: PackRequest,
  onPack: (chunk: Buffer) => Promise<void>,
): Promise<PackResponse> {
  const offer = await readOffer(remote);
  const { isVersion2, capabilities, refs } = offer;
  if (request.depth !== undefined && !capabilities.has("shallow")) {
    const message = `${remote.url}: the server does not support shallow clones`;
    throw new SourceError("unsupported", message);
  }
  const filter = request.filter && chooseFilter(request.filter, offer);
  const wants = request.wants.map(({ ref, oid }) => ({ ref, oid: refs.get(ref) ?? oid }));
  const mayBeThin = request.mayBeThin === true && filter === undefined;
  const actual = { ...request, wants, filter, mayBeThin };
  const stream = new PackStream(remote, onPack);
  await remote
    .download(async (chunk) => stream.push(chunk))
    .request({
      method: "POST",
      url: `${isomorphicGitUrl(remote.url)}/${SERVICE}`,
      headers: {
        "content-type": `application/x-${SERVICE}-request`,
        accept: `application/x-${SERVICE}-result`,
        ...(isVersion2 && VERSION_2),
      },
      body: bodyFrom([
        Buffer.concat(isVersion2 ? renderVersion2(actual) : renderVersion0(actual, capabilities)),
      ]),
    });
  const { shallow, unshallow } = stream;
  return { wants, shallow, unshallow, isFiltered: filter !== undefined };
}

/**
 * Azure DevOps serves files by their id although it announces only tips, and fails a request with `blob:limit`.
 * If another such server refuses a file, `MissingFiles` turns filters off.
 *
 * @see https://devblogs.microsoft.com/devops/git-partial-clone-now-supported-in-azure-devops/
 */
function chooseFilter(wanted: string, { isVersion2, capabilities }: Offer): string | undefined {
  if (!capabilities.has("filter")) return undefined;
  if (isVersion2 || capabilities.has("allow-reachable-sha1-in-want")) return wanted;
  return capabilities.has("allow-tip-sha1-in-want") ? NO_FILES : undefined;
}

async function readOffer({ url, http }: Remote): Promise<Offer> {
  const info = await getRemoteInfo2({ http, url: isomorphicGitUrl(url) });
  const isVersion2 = info.protocolVersion === 2;
  const names = isVersion2
    ? String(info.capabilities["fetch"]).split(" ")
    : Object.keys(info.capabilities);
  const refs = new Map(info.refs?.map(({ ref, oid }) => [ref, oid]));
  return { isVersion2, capabilities: new Set(names), refs };
}

function renderVersion2(request: PackRequest): readonly Buffer[] {
  const options = [
    "no-progress",
    "ofs-delta",
    ...(request.mayBeThin === true ? ["thin-pack"] : []),
  ];
  const lines = [...options, ...wantLines(request), ...haveLines(request)];
  return [renderLine("command=fetch"), PKT_DELIMITER, ...lines.map(renderLine), PKT_FLUSH];
}

function renderVersion0(request: PackRequest, offered: ReadonlySet<string>): readonly Buffer[] {
  const capabilities = [
    ...VERSION_0_CAPABILITIES,
    ...(request.mayBeThin === true ? ["thin-pack"] : []),
    ...(request.filter === undefined ? [] : ["filter"]),
  ].filter((each) => offered.has(each));
  const [first = "", ...others] = wantLines(request);
  return [
    ...[[first, ...capabilities].join(" "), ...others].map(renderLine),
    PKT_FLUSH,
    ...haveLines(request).map(renderLine),
  ];
}

function wantLines({ wants, shallow = [], depth, filter }: PackRequest): readonly string[] {
  return [
    ...new Set(wants.map(({ oid }) => `want ${oid}`)),
    ...shallow.map((commit) => `shallow ${commit}`),
    ...(depth === undefined ? [] : [`deepen ${depth}`]),
    ...(filter === undefined ? [] : [`filter ${filter}`]),
  ];
}

/** All are sent at once, so the server answers with the pack. */
function haveLines({ haves = [] }: PackRequest): readonly string[] {
  return [...new Set(haves.map((commit) => `have ${commit}`)), "done"];
}

function renderLine(text: string): Buffer {
  return renderPktLine(`${text}\n`);
}
