// What the renderers read: kustomizations, charts, repositories, registries and SOPS files.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`. A worst case written
// as `[start, unit, end]` repeats `unit` between `start` and `end`, up to `length` characters.

import { gunzipSync, gzipSync, zstdCompressSync } from "node:zlib";
import { expect, test } from "vitest";
import {
  packChart,
  unpackArtifact,
  unpackChart,
  unpackDependencyArchives,
} from "../../../src/adapters/render/build/archive.ts";
import { readMappings } from "../../../src/adapters/render/build/document.ts";
import { findHashInputs } from "../../../src/adapters/render/build/hash-inputs.ts";
import { parseIgnoreRules } from "../../../src/adapters/render/helm/ignore-rules.ts";
import { splitByTemplate } from "../../../src/adapters/render/helm/output.ts";
import { withVersionSuffix } from "../../../src/adapters/render/helm/version-suffix.ts";
import {
  readCanonical,
  serializeCanonical,
} from "../../../src/adapters/render/kustomize/canonical.ts";
import { parseDotenv } from "../../../src/adapters/render/kustomize/ksops-dotenv.ts";
import { parseRemoteBase } from "../../../src/adapters/render/kustomize/references.ts";
import { parseChallenge } from "../../../src/adapters/render/remote/downloader.ts";
import { IndexReader } from "../../../src/adapters/render/remote/index-reader.ts";
import { detectFormat, findSecrets } from "../../../src/adapters/render/sops/format.ts";
import { SOPS_PLACEHOLDERS } from "../../../src/adapters/render/sops/placeholders.ts";
import { readHelmRecord } from "../../../src/agent/source/release/helm-records.ts";
import { parseGitmodules } from "../../../src/core/config/git/submodules.ts";
import { RenderError } from "../../../src/core/manifests/render/error.ts";
import { invariant } from "../../../src/core/model/base/invariant.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { MINIMAL_CONFIG, readConfig } from "../../support/cli/config-text.ts";
import { describeParser, fromBytes, jsonSamples, KIB, MIB } from "./harness.ts";
import { ALIAS_BOMB, DEEP_LISTS, LONG_NAME, lines, MANY_STARS } from "./inputs.ts";

const errors = [RenderError];
const YAML_CASES = [`a: ${DEEP_LISTS}\n`, ALIAS_BOMB, "a: &a [*a]\n", "a: &a {<<: *a}\n"];

describeParser("Chart.yaml and other files of a build", {
  parse: (text) => JSON.stringify(readMappings("Chart.yaml", text)),
  errors,
  samples: ["name: web\nversion: 1.0.0\ndependencies:\n  - &a {name: db}\n  - <<: *a\n---\nb: ~\n"],
  length: 256 * KIB,
  worstCases: YAML_CASES,
});

describeParser<readonly JsonObject[]>("a kustomization", {
  parse: (text) => readCanonical("kustomization.yaml", text),
  errors,
  write: serializeCanonical,
  samples: [
    "resources: &a [../base, 'no']\nimages:\n  - {name: web, newTag: 1.10}\n  - <<: {name: !!str 1}\nbases: *a\n",
  ],
  length: 256 * KIB,
  worstCases: YAML_CASES,
});

describeParser("a remote base", {
  parse: parseRemoteBase,
  isRejection: (base) => base?.url.includes(":") !== true,
  samples: [
    "https://git.example/team/stack.git//base?ref=v1",
    "git@git.example:team/stack/base",
    "github.com/a/b/c",
  ],
  worstCases: [
    ["https://a/", "_git/"],
    ["https://a/", "/", "\n"],
  ],
});

describeParser("the version in Chart.yaml", {
  parse: async (text) =>
    withVersionSuffix(
      { path: "Chart.yaml", id: "0", read: async () => Buffer.from(text) },
      "c0ffee",
    ).read(),
  errors,
  samples: ["name: &a web\nversion: &v v1.2.3-rc.1+build\nappVersion: *v\ndescription: *a\n"],
  length: 256 * KIB,
  worstCases: [
    ...YAML_CASES.map((text) => `version: 1.0.0\n${text}`),
    "version: 1.0.0\na: *b\n",
    ['version: "1+', "a", '\\n"'],
  ],
});

describeParser(".helmignore", {
  parse: (text) => parseIgnoreRules(text, ".helmignore")(`templates/${LONG_NAME}`, false),
  errors,
  samples: ["# tests\n*.md\n!/ci/?\\*\n[^a-c]*/\n"],
  length: 64 * KIB,
  worstCases: [MANY_STARS, ["", "["], ["", "a"]],
});

describeParser("the output of helm template", {
  parse: (text) => splitByTemplate({ path: "chart", text }, (template) => template),
  acceptsAll: true,
  samples: [
    "---\n# Source: web/templates/a.yaml\na: 1\n---\n# Source: web/charts/db/crds/b.yaml\nb: 2\n",
  ],
  worstCases: [["", "---\n# Source: a\n"]],
});

const OUTPUT = `password: $2a$10$${"a".repeat(53)}`;

describeParser("the values that a chart may have hashed", {
  parse: async (text) =>
    findHashInputs(new Map([["chart/values.yaml", Buffer.from(text)]]), [], OUTPUT),
  acceptsAll: true,
  samples: ["auth: {users: [a, b], password: c}\n"],
  length: 256 * KIB,
  worstCases: YAML_CASES,
});

const CHART_FILES = new Map([["Chart.yaml", Buffer.from("name: web\n")]]);
const CHART = await packChart(CHART_FILES);

async function chartWith(files: readonly (readonly [string, Buffer])[]): Promise<Buffer> {
  return packChart(new Map([...CHART_FILES, ...files]));
}

/** A small archive with 64 dependencies of 90 MiB each. */
async function nestedBomb(): Promise<string> {
  const dependency = await chartWith([["zeros", Buffer.alloc(90 * MIB)]]);
  const chart = await chartWith(
    Array.from({ length: 64 }, (_, index) => [`charts/${index}.tgz`, dependency]),
  );
  return chart.toString("latin1");
}

/** Gzip members may follow each other, so this is one stream of 64 GiB. */
function gzipBomb(): Buffer {
  const member = gzipSync(Buffer.alloc(MIB));
  return Buffer.concat(Array.from({ length: 64 * 1024 }, () => member));
}

describeParser("a chart's archive", {
  parse: fromBytes(async (bytes) =>
    unpackDependencyArchives(new Map([["web/charts/db.tgz", bytes]])),
  ),
  errors,
  samples: [CHART, await chartWith([["charts/a.tgz", CHART]])].map((bytes) =>
    bytes.toString("latin1"),
  ),
  soakCases: [
    nestedBomb,
    () => gzipBomb().toString("latin1"),
    () => gzipSync(gzipBomb()).toString("latin1"),
  ],
});

describeParser("the tar stream of a chart or artifact", {
  parse: fromBytes(async (tar) => [
    await unpackArtifact(gzipSync(tar), "web"),
    await unpackChart(gzipSync(tar), "web"),
  ]),
  errors,
  samples: [
    gunzipSync(await chartWith([[`templates/${LONG_NAME}`, Buffer.from("a")]])).toString("latin1"),
  ],
});

test.each([
  ["gzip", CHART],
  ["zstd", zstdCompressSync(gunzipSync(CHART))],
])(
  "an archive with an inner layer of %s is rejected, because the size limit covers only the outer one",
  async (_, inner) => {
    await expect(unpackChart(gzipSync(inner), "web")).rejects.toThrow("it is compressed twice");
  },
);

const DOWNLOAD = { url: new URL("https://charts.example/index.yaml"), where: "helm.chart" };

describeParser("the index of a Helm repository", {
  async parse(text) {
    const reader = new IndexReader("web", DOWNLOAD);
    reader.write(Buffer.from(text));
    return reader.end();
  },
  errors,
  samples: [
    "apiVersion: v1\nentries:\n  web:\n  - version: 1.0.0\n    urls: [web.tgz]\n    digest: sha256:a\n  db: []\n",
    ...jsonSamples({ entries: { web: [{ version: "1.0.0", urls: ["web.tgz"] }] } }),
  ],
  length: 256 * KIB,
  worstCases: YAML_CASES,
});

describeParser("the challenge of a registry", {
  parse: parseChallenge,
  isRejection: (fields) => !fields.has("realm"),
  samples: ['Bearer realm="https://auth.example/token",service=registry.example'],
  worstCases: [
    ["Bearer ", "a"],
    ["Bearer ", 'a="'],
  ],
});

const config = readConfig(MINIMAL_CONFIG);
const STACK = config.ok ? config.value.config.stacks[0] : undefined;
invariant(STACK !== undefined, "the configuration is valid");

const stack = STACK;

describeParser("Helm's record of a release", {
  async parse(text) {
    const release = btoa(gzipSync(text).toString("base64"));
    const secret = { metadata: { labels: { version: "3" } }, data: { release } };
    return readHelmRecord(stack, { list: async () => [secret] });
  },
  isRejection: (record) => record?.ids.length === 0,
  samples: jsonSamples({
    chart: { metadata: { version: "1.0.0+a.3" } },
    manifest: "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\n",
  }),
  worstCases: [DEEP_LISTS],
  soakCases: [() => " ".repeat(200 * MIB)],
});

const CIPHERTEXT = "ENC[AES256_GCM,data:YQ==,iv:AAAAAAAAAAAAAAAAAAAAAA==,tag:YQ==,type:str]";
const SOPS_YAML = `password: ${CIPHERTEXT}\nlist: [a]\nsops:\n  mac: &m ${CIPHERTEXT}\n`;

describeParser("a SOPS file", {
  async parse(text) {
    const bytes = Buffer.from(text);
    const format = await detectFormat("a.yaml", bytes);
    if (format !== undefined) await findSecrets(format, bytes, bytes);
    return SOPS_PLACEHOLDERS.decrypt("a.yaml", bytes);
  },
  errors,
  samples: [
    SOPS_YAML,
    `A=${CIPHERTEXT}\nsops_mac=${CIPHERTEXT}\n`,
    `[a]\nb = ${CIPHERTEXT}\n[sops]\nmac = ${CIPHERTEXT}\n`,
    ...jsonSamples(
      { data: CIPHERTEXT, sops: { mac: CIPHERTEXT } },
      { a: [CIPHERTEXT], b: 1, sops: { mac: CIPHERTEXT } },
    ),
  ],
  length: 256 * KIB,
  worstCases: [
    ...[...YAML_CASES, "a: *m\n", "---\n[a]\n"].map((text) => SOPS_YAML + text),
    `${SOPS_YAML}---\n${ALIAS_BOMB}`,
  ],
  soakCases: [() => SOPS_YAML + lines(100_000, (index) => `k${index}: 1`)],
});

describeParser("the plain text of a SOPS file", {
  parse: async (text) =>
    Promise.all(
      (["dotenv", "binary", "yaml"] as const).map(async (format) =>
        findSecrets(format, Buffer.from(""), Buffer.from(text)),
      ),
    ),
  acceptsAll: true,
  samples: ['A="b"\n', "a: 'b'\nc:\n  - d\n"],
  length: 512 * KIB,
  worstCases: [["", " ", "a"]],
});

describeParser("a file in secretFrom.envs of KSOPS", {
  parse: (text) => parseDotenv("a.env", text),
  errors: [RenderError],
  samples: ["# note\nexport A=b # note\nB=\"c\\n$A\"\nC='d'\n"],
});

describeParser(".gitmodules", {
  parse: parseGitmodules,
  acceptsAll: true,
  samples: ['[submodule "a"]\n\tpath = "a b" ; note\n\turl = ../a.git\n\tupdate = none\n'],
});
