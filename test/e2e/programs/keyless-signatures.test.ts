import type { RequestListener } from "node:http";
import { expect, test } from "vitest";
import { sha256Hex } from "../../../src/adapters/digest/digests.ts";
import { openArtifactOrRepository } from "../../../src/adapters/render/artifact/opener.ts";
import { errorOf } from "../../support/git/source-helpers.ts";
import { registryOf, serve } from "../../support/network/chart-servers.ts";
import { archiveOf } from "../../support/network/registry.ts";
import { BUNDLE_TYPE, Sigstore } from "../../support/network/sigstore.ts";
import { pathWith } from "../../support/real/programs.ts";
import { folderWith } from "../../support/stack/render-stack.ts";
import { SYSTEM_CLOCK } from "../../support/time/system-ports.ts";

const MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";
const INDEX_TYPE = "application/vnd.oci.image.index.v1+json";
const TEAM = { issuer: "https://ci.example", subject: "https://git.example/team/shop" };
const SIGSTORE = new Sigstore();

function describeContent(mediaType: string, text: string) {
  return { mediaType, digest: `sha256:${sha256Hex(text)}`, size: Buffer.byteLength(text) };
}

/** Adds a bundle to a registry, as the only referrer of its manifests. */
function withReferrer(registry: RequestListener, bundle: string): RequestListener {
  const layer = describeContent(BUNDLE_TYPE, bundle);
  const config = describeContent("application/vnd.oci.empty.v1+json", "{}");
  const fields = { schemaVersion: 2, mediaType: MANIFEST_TYPE, artifactType: BUNDLE_TYPE };
  const manifest = JSON.stringify({ ...fields, config, layers: [layer] });
  const referrer = { ...describeContent(MANIFEST_TYPE, manifest), artifactType: BUNDLE_TYPE };
  const index = JSON.stringify({ schemaVersion: 2, mediaType: INDEX_TYPE, manifests: [referrer] });
  const routes = [
    ["/referrers/", INDEX_TYPE, index],
    [referrer.digest, MANIFEST_TYPE, manifest],
    [layer.digest, BUNDLE_TYPE, bundle],
  ] as const;
  return (request, response) => {
    const [, type, body] = routes.find(([part]) => request.url?.includes(part)) ?? [];
    if (request.url?.endsWith(".sig") === true) response.writeHead(404).end();
    else if (type === undefined) registry(request, response);
    else response.writeHead(200, { "content-type": type }).end(body);
  };
}

/** An artifact that only `TEAM` may sign, with the bundle that `sign` makes for its digest. */
async function openSigned(sign: (digestHex: string) => string) {
  let registry = registryOf(await archiveOf({ a: "a" }));
  const { host } = await serve((request, response) => registry(request, response));
  const digestHex = sha256Hex(await (await fetch(`http://${host}/v2/db/manifests/latest`)).text());
  registry = withReferrer(registry, sign(digestHex));
  const folder = await folderWith({ "root.json": SIGSTORE.trustedRoot });
  const verify = { identities: [{ issuer: `^${TEAM.issuer}$`, subject: `^${TEAM.subject}$` }] };
  const allowHosts = [{ host: "127.0.0.1" }];
  const source = openArtifactOrRepository(
    { url: ".", path: ".", artifact: { url: `oci://${host}/db`, verify } },
    {
      workDir: folder,
      configFolder: folder,
      remotes: { allowHosts, credentials: [], trustedRootFile: "root.json" },
      clock: SYSTEM_CLOCK,
    },
    { PATH: pathWith("cosign") },
  );
  return { source, digestHex };
}

test("a keyless signature that is logged in Rekor v2 is accepted", async () => {
  const { source, digestHex } = await openSigned((digest) => SIGSTORE.sign(digest, TEAM));
  expect(await source.findTip()).toBe(digestHex);
});

test.for<[string, (digest: string) => string, string]>([
  [
    "by another subject",
    (digest) => SIGSTORE.sign(digest, { ...TEAM, subject: `${TEAM.subject}-fork` }),
    "no matching CertificateIdentity",
  ],
  ["of another digest", () => SIGSTORE.sign(sha256Hex("other"), TEAM), "digest"],
  ["from another instance", (digest) => new Sigstore().sign(digest, TEAM), "log"],
  ["that is not logged", (digest) => SIGSTORE.sign(digest, TEAM, { isLogged: false }), "log"],
])("a keyless signature %s is refused", async ([, sign, cause]) => {
  const { source } = await openSigned(sign);
  expect(await errorOf(source.findTip())).toMatch(
    new RegExp(`^unverified-commit: .*\\(cosign: .*${cause}`),
  );
});
