import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { indexPack } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { atomicFs } from "../store/atomic-fs.ts";
import { PKT_FLUSH, parsePktLines, renderPktLine } from "../transport/pkt-line.ts";
import { bodyFrom, bytesOf, isomorphicGitUrl } from "../transport/transport.ts";
import type { Remote } from "./advertised-refs.ts";

const SERVICE = "git-upload-pack";
const PACK_BAND = 1;
const PACK_PATH = "objects/pack/pack-tips.pack";

/**
 * Fetches several commits without their history into an empty folder. isomorphic-git takes either
 * one ref or all, and lists every ref of the repository each time.
 *
 * @param blobBytesMax Larger files are left out, if the server supports filters.
 * @see https://git-scm.com/docs/pack-protocol#_packfile_negotiation
 */
export async function fetchTips(
  { url, http }: Remote,
  request: { readonly commits: readonly string[]; readonly blobBytesMax: number },
  gitdir: string,
): Promise<void> {
  const base = isomorphicGitUrl(url);
  const refs = await http.request({ method: "GET", url: `${base}/info/refs?service=${SERVICE}` });
  const offered = /\0(.*)/.exec((await bytesOf(refs.body)).toString("latin1"))?.[1]?.split(" ");
  const capabilities = ["side-band-64k", "ofs-delta", "no-progress", "shallow", "filter"].filter(
    (each) => offered?.includes(each),
  );
  const lines = [
    ...[...new Set(request.commits)].map((commit, index) =>
      ["want", commit, ...(index === 0 ? capabilities : [])].join(" "),
    ),
    "deepen 1",
    ...(capabilities.includes("filter") ? [`filter blob:limit=${request.blobBytesMax + 1}`] : []),
  ];
  const packets = lines.map((line) => renderPktLine(`${line}\n`));
  const response = await http.request({
    method: "POST",
    url: `${base}/${SERVICE}`,
    headers: {
      "content-type": `application/x-${SERVICE}-request`,
      accept: `application/x-${SERVICE}-result`,
    },
    body: bodyFrom([...packets, PKT_FLUSH, renderPktLine("done\n")]),
  });
  const parts = parsePktLines(await bytesOf(response.body))?.filter(([band]) => band === PACK_BAND);
  if (parts === undefined || parts.length === 0) {
    throw new SourceError("unreachable", `${url}: the server sent an incomplete pack`);
  }
  await mkdir(join(gitdir, "objects/pack"), { recursive: true });
  await writeFile(join(gitdir, PACK_PATH), Buffer.concat(parts.map((each) => each.subarray(1))));
  await indexPack({ fs: atomicFs, dir: gitdir, gitdir, filepath: PACK_PATH });
}
