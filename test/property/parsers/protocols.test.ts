// Properties of the parsers of Git objects, keys, and the messages of forges and the API server.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`. A worst case written
// as `[start, unit, end]` repeats `unit` between `start` and `end`, up to `length` characters.

import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll } from "vitest";
import { createCertificate } from "../../../simulator/src/api/credentials/certificate.ts";
import { createCryptography } from "../../../src/adapters/cryptography/cryptography.ts";
import { findCheckAccess } from "../../../src/adapters/external/check-access.ts";
import { parseExternalTargetSecret } from "../../../src/adapters/external/target-secret.ts";
import { parsePrivateKey } from "../../../src/adapters/git/keys/private-key.ts";
import { sshString } from "../../../src/adapters/git/keys/ssh-wire.ts";
import { readRef } from "../../../src/adapters/git/local/ref-files.ts";
import {
  parseTrustedKeys,
  splitSignature,
} from "../../../src/adapters/git/signing/commit-verifier.ts";
import { parseGitCommit } from "../../../src/adapters/git/store/commit-format.ts";
import { parseGitTree, renderGitTree } from "../../../src/adapters/git/store/git-tree.ts";
import { parsePktLines } from "../../../src/adapters/git/transport/pkt-line.ts";
import {
  findErrorPacket,
  formatServerMessage,
} from "../../../src/adapters/git/transport/server-message.ts";
import { maskCredentials } from "../../../src/adapters/http/credential-mask.ts";
import { bypassesProxy, parseProxy } from "../../../src/adapters/http/proxy.ts";
import { ServerSecrets } from "../../../src/adapters/http/server-secrets.ts";
import { readKubeContext } from "../../../src/adapters/kubernetes/credentials/kubeconfig.ts";
import {
  parseAggregated,
  parseGroupList,
  parseResourceList,
} from "../../../src/adapters/kubernetes/discovery/documents.ts";
import { translateApiError } from "../../../src/adapters/kubernetes/http/api-errors.ts";
import { JsonLines } from "../../../src/adapters/kubernetes/watch/watch-stream.ts";
import { decodeEditableText } from "../../../src/agent/source/editable-text.ts";
import { readManagerEntries } from "../../../src/core/drift/ownership/fields/manager-entry.ts";
import { readHooks } from "../../../src/core/manifests/hook-annotations.ts";
import { ClusterError, SourceError } from "../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { beginRollout } from "../../../src/core/report/history/transitions.ts";
import { findNamedRepositories } from "../../../src/web/webhooks/server.ts";
import { hasValidSignature, readWebhookSignatures } from "../../../src/web/webhooks/signature.ts";
import { graphOf, manifest } from "../../support/plan/graph-builders.ts";
import { describeParser, fromBytes, fromJson, jsonSamples, KIB } from "./harness.ts";
import { DEEP_LISTS } from "./inputs.ts";

const OID = "a".repeat(40);
const COMMIT = `tree ${OID}
parent ${OID}
author A <a@example.org> 1700000000 +0100
committer B <b@example.org> 1700000000 -0500
gpgsig -----BEGIN SSH SIGNATURE-----
 AAAA
 -----END SSH SIGNATURE-----

Subject
`;

describeParser("a Git commit", {
  parse: fromBytes((bytes) => {
    const commit = parseGitCommit(bytes);
    const origin = { trigger: "commit", commit: OID, now: "" } as const;
    return (
      commit &&
      beginRollout(
        [],
        { ...origin, message: commit.message, author: commit.author },
        (text) => text,
      )
    );
  }),
  samples: [COMMIT, `tree ${OID}`],
  worstCases: [
    ["tree a\nauthor a", " ", "b"],
    ["tree a\nauthor a", " 1"],
    ["tree a\n\n", "a:"],
  ],
});

describeParser("the signature of a commit", {
  parse: fromBytes(splitSignature),
  samples: [COMMIT],
  worstCases: [["tree a\ngpgsig a", "\n "]],
});

describeParser("trusted keys", {
  parse: (text) => parseTrustedKeys(text, "keys"),
  errors: [SourceError],
  samples: [
    '# keys\na@example.org namespaces="git" ssh-ed25519 AAAAC3\n-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nmDME\n=a\n-----END PGP PUBLIC KEY BLOCK-----\n',
  ],
  worstCases: [
    ["", " "],
    ["", "ssh-"],
  ],
});

describeParser<string | undefined>("a Git tree", {
  parse: fromBytes((bytes) => {
    const entries = parseGitTree(bytes);
    return entries && Buffer.from(renderGitTree(entries)).toString("latin1");
  }),
  write: (text) => text,
  samples: [`100644 a.yaml\0${"a".repeat(20)}40000 apps\0${"b".repeat(20)}`],
  worstCases: [["", " "]],
});

describeParser("Git's packet lines", {
  parse: fromBytes(parsePktLines),
  samples: ["000eversion 2\n00000005a"],
  length: 256 * KIB,
  soakCases: [["", "0000"]],
});

describeParser("the error of a Git server", {
  parse: fromBytes(
    (bytes) => findErrorPacket([bytes]) && formatServerMessage(maskCredentials(String(bytes))),
  ),
  samples: ["0021ERR https://u:p@a.example/?b\n"],
  soakCases: [["0009ERR a", "0007://"]],
});

describeParser("a file for editing", {
  parse: fromBytes(decodeEditableText),
  errors: [SourceError],
  samples: ["\u00ef\u00bb\u00bfa: \u00c3\u00a4"],
});

/** The content of an OpenSSH private key file, without its armor. */
function openSshKey(type: string, ...fields: readonly Uint8Array[]): string {
  const privatePart = Buffer.concat([Buffer.alloc(8), ...[type, ...fields].map(sshString)]);
  // Cipher, key derivation and its options, number of keys, public key, and private key.
  const parts = [
    ...["none", "none", ""].map(sshString),
    Buffer.of(0, 0, 0, 1),
    sshString(""),
    sshString(privatePart),
  ];
  return `openssh-key-v1\0${Buffer.concat(parts).toString("latin1")}`;
}

/** The public key and the private part. Node rejects a public key that does not match its seed. */
function ed25519Fields(): readonly Buffer[] {
  const { x = "", d = "" } = generateKeyPairSync("ed25519").privateKey.export({ format: "jwk" });
  const publicKey = Buffer.from(x, "base64url");
  return [publicKey, Buffer.concat([Buffer.from(d, "base64url"), publicKey])];
}

describeParser<{ readonly kind: string }>("an OpenSSH private key", {
  parse: fromBytes((bytes) =>
    parsePrivateKey(
      `-----BEGIN OPENSSH PRIVATE KEY-----\n${bytes.toString("base64")}\n-----END OPENSSH PRIVATE KEY-----\n`,
    ),
  ),
  isRejection: ({ kind }) => kind !== "key",
  samples: [
    openSshKey("ssh-ed25519", ...ed25519Fields()),
    // A tiny RSA key: n, e, d, the inverse of q modulo p, p and q.
    openSshKey("ssh-rsa", ...[143, 7, 103, 6, 11, 13].map((number) => Buffer.of(number))),
  ],
  length: 64 * KIB,
  worstCases: [openSshKey("ssh-rsa", ...Array.from({ length: 6 }, () => Buffer.of(1)))],
});

describeParser("a PEM private key", {
  parse: parsePrivateKey,
  isRejection: ({ kind }) => kind !== "key",
  samples: [generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" })],
  length: 64 * KIB,
  worstCases: [["-----BEGIN ", "A "]],
});

const { cert } = await createCertificate(0);

describeParser("a certificate", {
  parse: (text) => createCryptography().readCertificate(text),
  samples: [cert],
});

function toSecret(data: JsonObject): JsonObject {
  const encoded = Object.entries(data).map(([key, value]) => [
    key,
    typeof value === "string" ? Buffer.from(value).toString("base64") : value,
  ]);
  return { data: Object.fromEntries(encoded) };
}

describeParser("the Secret of a check", {
  parse: fromJson((data) => findCheckAccess({ url: "https://prometheus" }, toSecret(data))),
  isRejection: (value) => value !== undefined && "error" in value,
  samples: jsonSamples({ bearerToken: "a" }, { username: "a", password: "b", "ca.crt": cert }),
});

describeParser("the connection Secret of an external Elastic resource", {
  parse: fromJson((data) => parseExternalTargetSecret(toSecret(data))),
  samples: jsonSamples(
    { url: "https://es.example:9200", "api-key": "a" },
    { url: "https://es.example", username: "a", password: "b", "ca.crt": cert },
  ),
});

describeParser("a Docker configuration", {
  parse: async (text) =>
    new ServerSecrets(
      "helm.chart",
      "oci://registry.example/charts",
      { secretRef: { namespace: "shop", name: "login" } },
      { readSecret: async () => new Map([[".dockerconfigjson", text]]) },
    ).readAuthorization(),
  errors: [SourceError],
  samples: jsonSamples(
    { auths: { "https://registry.example/v2/": { auth: "YTpi" } } },
    { auths: { "registry.example": { username: "a", password: "b" } } },
  ),
});

describeParser("a proxy's URL", {
  parse: parseProxy,
  samples: ["socks5h://u:p@proxy.example:1080", "proxy.example:3128"],
});

describeParser("NO_PROXY", {
  parse: (text) =>
    ["https://10.1.2.3", "https://[fd00::1]", "http://a.example"].find((url) =>
      bypassesProxy(new URL(url), text),
    ),
  samples: ["10.0.0.0/8", "[fd00::1]:443 fd00::/8", "b.example,*.example:80"],
  length: 128 * KIB,
});

describeParser("the signature of a webhook", {
  parse: (text) =>
    hasValidSignature(
      readWebhookSignatures({ "x-hub-signature-256": text, "x-gitlab-token": text }),
      { secret: "a", hmac: Buffer.alloc(32, 0xaa) },
    ) || undefined,
  samples: [`sha256=${"a".repeat(64)}`, "a"],
});

describeParser("the payload of a webhook", {
  parse: (text) =>
    ["application/json", "application/x-www-form-urlencoded"].flatMap((type) =>
      findNamedRepositories(text, type),
    )[0],
  samples: [
    ...jsonSamples({
      repository: { clone_url: "https://git.example/a" },
      project: { web_url: "b" },
    }),
    "payload=%7B%22project%22:%7B%22web_url%22:%22b%22%7D%7D",
  ],
  worstCases: [DEEP_LISTS, ["", "&"]],
});

describeParser("discovery documents", {
  parse: fromJson(
    (body) =>
      [
        ...(parseAggregated(body) ?? []),
        ...parseResourceList(body, { group: "", version: "v1" }),
        ...parseGroupList(body),
      ][0],
  ),
  samples: jsonSamples(
    {
      kind: "APIGroupDiscoveryList",
      items: [
        {
          metadata: { name: "apps" },
          versions: [
            {
              version: "v1",
              resources: [
                {
                  resource: "deployments",
                  responseKind: { kind: "Deployment" },
                  verbs: ["list"],
                  subresources: [{ subresource: "status" }],
                },
              ],
            },
          ],
        },
      ],
    },
    { resources: [{ name: "pods", kind: "Pod", namespaced: true }, { name: "pods/status" }] },
    {
      groups: [
        { name: "apps", preferredVersion: { version: "v1" }, versions: [{ version: "v1" }] },
      ],
    },
  ),
});

describeParser("the error of an API server", {
  parse: fromJson((body) =>
    [400, 403, 404, 409, 422, 500].flatMap((status) =>
      [false, true].map((isSecret) => ({
        error: translateApiError(
          { status, body, retryAfterMs: undefined },
          { what: "Secret/a", isSecret },
        ).message,
      })),
    ),
  ),
  samples: jsonSamples(
    {
      kind: "Status",
      reason: "Invalid",
      message: 'Secret "a" is invalid: type: Invalid value: "b": field is immutable',
      details: {
        causes: [{ reason: "FieldValueInvalid", field: "type", message: "field is immutable" }],
      },
    },
    {
      kind: "Status",
      message: 'admission webhook "a.example" denied the request: failed calling webhook "b"',
    },
  ),
  worstCases: [
    ['{"message":"', "a", '"}'],
    ['{"message":"', " ", 'a"}'],
  ],
});

describeParser("a watch stream", {
  parse: fromBytes((bytes) => new JsonLines().push(bytes)),
  errors: [ClusterError],
  samples: ['{"type":"ADDED","object":{}}\n\n{"type":"BOOKMARK"}\n{"ty'],
  worstCases: [`${DEEP_LISTS}\n`],
});

describeParser("managedFields", {
  parse: fromJson(
    (entry) => readManagerEntries({ metadata: { managedFields: [entry] } }).entries[0],
  ),
  samples: jsonSamples({
    manager: "a",
    operation: "Apply",
    fieldsV1: {
      "f:spec": { "f:ports": { 'k:{"port":80}': { ".": {}, "f:name": {} } }, 'v:"a"': {} },
    },
  }),
  worstCases: [
    `{"operation":"Apply","fieldsV1":${'{"f:a":'.repeat(20_000)}{}${"}".repeat(20_001)}`,
  ],
});

describeParser<{ readonly refused: readonly unknown[] } | undefined>(
  "the annotations that order objects",
  {
    parse: fromJson((annotations) => {
      const base = manifest("ConfigMap/shop/a");
      const annotated = {
        ...base,
        body: { ...base.body, metadata: { name: "a", namespace: "shop", annotations } },
      };
      return { refused: [...graphOf([annotated, manifest("Secret/shop/b")]).refused.values()] };
    }),
    isRejection: (graph) => graph?.refused.length !== 0,
    samples: jsonSamples({
      "config.kubernetes.io/depends-on": "/namespaces/shop/Secret/b",
      "argocd.argoproj.io/sync-wave": "1",
      "kapp.k14s.io/change-group": "example.org/{kind}",
      "kapp.k14s.io/change-rule.a": "upsert after upserting example.org/b",
      "lockstep.dev/after": "Secret/b@exists",
      "lockstep.dev/mode": "observe",
    }),
    length: 256 * KIB,
  },
);

describeParser("the annotations of a hook", {
  parse: fromJson((annotations) => readHooks({ kind: "Pod", metadata: { annotations } })[0]),
  samples: jsonSamples(
    { "helm.sh/hook": "pre-install, post-upgrade", "helm.sh/hook-weight": "-5" },
    { "argocd.argoproj.io/hook": "PreSync", "argocd.argoproj.io/hook-delete-policy": "HookFailed" },
  ),
  length: 256 * KIB,
});

const folder = mkdtempSync(join(tmpdir(), "lockstep-parsers-"));
afterAll(() => rmSync(folder, { recursive: true }));

function writeInput(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

describeParser("a kubeconfig", {
  parse: async (text) => readKubeContext([writeInput("kubeconfig", text)], undefined),
  errors: [ClusterError],
  samples: [
    `current-context: a
contexts: [{name: a, context: {cluster: b, user: c}}]
clusters: [{name: b, cluster: {server: "https://api.example"}}]
users: [{name: c, user: {token: d}}]
`,
  ],
  length: 64 * KIB,
});

describeParser("Git's packed-refs", {
  async parse(text) {
    writeInput("packed-refs", text);
    return readRef(folder, "refs/heads/main");
  },
  errors: [SourceError],
  samples: [`# pack-refs with: peeled\n${OID} refs/heads/main\n^${OID}\n`],
});
