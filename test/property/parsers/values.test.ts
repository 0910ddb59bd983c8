import { Regex } from "../../../src/core/model/base/regex.ts";
// Short values of the configuration, the command line, annotations and requests.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`. A worst case written
// as `[start, unit, end]` repeats `unit` between `start` and `end`, up to `length` characters.

import { parseSecretOrConfigMapId } from "../../../src/cli/context/object-ids.ts";
import { parseExpression, parseFieldPath } from "../../../src/core/catalogue/expression/parser.ts";
import { parseSshAddress } from "../../../src/core/config/git/address.ts";
import { checkForgeApi, inferForge } from "../../../src/core/config/values/forge-address.ts";
import {
  checkBranch,
  checkSourceUrl,
  checkTrailer,
  repositoryOrFolderKey,
} from "../../../src/core/config/values/git.ts";
import {
  checkHostPattern,
  checkReceiverUrl,
  parseListen,
} from "../../../src/core/config/values/network.ts";
import { checkRegex } from "../../../src/core/config/values/rules.ts";
import { parseWindowSchedule } from "../../../src/core/config/values/schedule.ts";
import { checkFieldPattern, STRING_CHECKS } from "../../../src/core/config/values/text.ts";
import { parseImage } from "../../../src/core/drift/adopt/built/render-comparison.ts";
import {
  elementKey,
  formatPath,
  parseElement,
  parsePath,
} from "../../../src/core/drift/ownership/fields/path.ts";
import { splitCommit, splitDigest } from "../../../src/core/manifests/render/published-chart.ts";
import { parseDenial } from "../../../src/core/model/base/denial.ts";
import {
  decodeBase64Bytes,
  decodeBase64Utf8,
  encodeBase64Bytes,
} from "../../../src/core/model/base/encoding.ts";
import { parseTime } from "../../../src/core/model/base/time.ts";
import { hasTrailer } from "../../../src/core/model/base/trailer.ts";
import { maskValue } from "../../../src/core/model/object/credentials.ts";
import { parseJson, parseStrictJson } from "../../../src/core/model/object/json.ts";
import { parseLabelSelector } from "../../../src/core/model/object/label-selector.ts";
import { objectKey, parseKind, parseObjectId } from "../../../src/core/model/object/object-id.ts";
import { parseQuantity } from "../../../src/core/model/object/quantity.ts";
import { parseResourceArgument } from "../../../src/core/model/object/resource-names.ts";
import { parseDuration } from "../../../src/core/model/values/duration.ts";
import { parseVersionRange } from "../../../src/core/model/versions/range.ts";
import { parseLooseVersion } from "../../../src/core/model/versions/version.ts";
import { findHotfixRequest } from "../../../src/core/plan/policy/hotfix-request.ts";
import { parseAfter } from "../../../src/core/rollout/graph/annotations/after.ts";
import { parseGate } from "../../../src/core/rollout/graph/model/edge.ts";
import { indexObjects } from "../../../src/core/rollout/graph/model/object-set.ts";
import { findCelError } from "../../../src/core/rollout/health/cel.ts";
import { parseVersion, parseVersions } from "../../../src/core/rollout/versions/version.ts";
import { parseLiveRoute } from "../../../src/web/events/live-route.ts";
import { describeParser, KIB } from "./harness.ts";
import { DEEP_LISTS } from "./inputs.ts";

/** The API server's limit for all annotations of an object. */
const ANNOTATIONS_LENGTH = 256 * KIB;
const IDS = ["Deployment.apps/shop/web", "Namespace/shop", "Secret/shop/db"];

describeParser("a duration", {
  parse: parseDuration,
  samples: ["1d2h3m4s5ms", "30s"],
  worstCases: [["", "1"]],
});

describeParser("a time", {
  parse: parseTime,
  samples: ["2026-02-28T23:59:59.123456789+05:30", "2024-02-29T00:00:00Z"],
  worstCases: [["2024-02-29T00:00:00.", "1"]],
});

describeParser("a quantity", {
  parse: parseQuantity,
  samples: ["1.5Gi", "-100m", "12e3"],
  worstCases: [["", "1", "!"]],
});

describeParser("a cron schedule", {
  parse: parseWindowSchedule,
  samples: ["*/5 9-17 1,15 jan-jun mon", "0 17 * * fri"],
  worstCases: [["", "*,", "* * * * *"]],
});

describeParser("a version", {
  parse: parseVersion,
  samples: ["v1.2.3-rc.1+build", "16-alpine", "8.19"],
  worstCases: [
    ["1.2-rc", ".a", "-"],
    ["", "1", "!"],
  ],
});

describeParser("a list of versions", {
  parse: (text) => parseVersions(text.split(","))[0],
  samples: ["1.2.3,2.0"],
});

describeParser("a chart's or tag's version", {
  parse: parseLooseVersion,
  samples: ["v2026.01.1-rc.1+b7", "3.2"],
  worstCases: [["1-", "a.", "!"]],
});

describeParser("an image", {
  parse: parseImage,
  acceptsAll: true,
  samples: ["registry.example:5000/shop/web:1.2@sha256:ab", "web"],
  worstCases: [["a", ":/@", "!"]],
});

describeParser("a version range", {
  parse: parseVersionRange,
  samples: [">=1.2, <2 || 3.x", "~1.2.3-0", "1.0 - 2.0, != 1.3.x"],
  worstCases: [[">", " ", "!"]],
});

describeParser("a pinned chart version", {
  parse: (text) => splitDigest(text).digest ?? splitCommit(text).commit,
  samples: [`1.2.3@sha256:${"a".repeat(64)}`, `main@${"b".repeat(40)}`],
  worstCases: [["", "@"]],
});

describeParser("a gate", {
  parse: parseGate,
  samples: ["rolled-out", ">=3.13 <5"],
  length: ANNOTATIONS_LENGTH,
});

describeParser("the annotation lockstep.dev/after", {
  parse: (value) =>
    parseAfter({
      object: { group: "", kind: "Pod", namespace: "shop", name: "a" },
      value,
      set: indexObjects([], () => "namespaced"),
    }),
  isRejection: ({ errors }) => errors.length > 0,
  samples: ["Deployment.apps/db@>=1.2 <2, Secret/shop/db@none"],
  length: ANNOTATIONS_LENGTH,
  worstCases: [["Secret/", "a", "!"]],
});

describeParser("the annotation lockstep.dev/hotfix", {
  parse: (text) =>
    findHotfixRequest(
      { metadata: { annotations: { "lockstep.dev/hotfix": text } } },
      { digest: () => "0", nowMs: 0, rules: { allowSkip: true } },
    ),
  isRejection: ({ request }) => request === undefined,
  samples: ["2h INC-43", "1970-01-02T00:00:00Z restart", "end"],
  length: ANNOTATIONS_LENGTH,
  worstCases: [["", "a:"]],
});

describeParser("an object ID", {
  parse: parseObjectId,
  write: objectKey,
  samples: IDS,
  worstCases: [["A.", "a.", "!"]],
});

describeParser("a resource argument", {
  parse: parseResourceArgument,
  write: objectKey,
  samples: ["deploy.v1.apps/web", ...IDS],
});

describeParser("the ID of a Secret or ConfigMap", {
  parse: parseSecretOrConfigMapId,
  samples: ["Secret/shop/db"],
});

describeParser("a kind", { parse: parseKind, acceptsAll: true, samples: ["Deployment.apps"] });

describeParser("a label selector", {
  parse: (text) => parseLabelSelector(text)?.({ app: "web" }),
  samples: ["app=web,!old,tier in (a, b),n>1"],
  worstCases: [["", ","]],
});

describeParser("a field path", {
  parse: parsePath,
  write: formatPath,
  soakCases: [["/[", "a=1,", "a=1]"]],
  samples: ['/spec/ports/[port=80,protocol="TCP"]/a~1b', '/metadata/finalizers/[="x"]'],
  worstCases: [['/[a="', '\\"', "]"], `/[=${DEEP_LISTS}]`],
});

describeParser("a key of managedFields", {
  parse: parseElement,
  isRejection: ({ kind }) => kind !== "element",
  write: (parsed) => (parsed.kind === "element" ? elementKey(parsed.element) : ""),
  samples: ['k:{"name":"web","port":80}', 'v:["a"]', "i:3", "f:spec"],
  worstCases: [`v:${DEEP_LISTS}`],
});

describeParser("a health expression", {
  parse: parseExpression,
  samples: [
    '!(status.phase in ["A", "B"]) && all(status.nodes, ready == true) || condition(Ready)',
  ],
  length: 1000,
  worstCases: [
    ["", "("],
    ["", "!"],
    ["", "all(a,"],
  ],
});

describeParser("a path in a health expression", {
  parse: parseFieldPath,
  samples: ['spec.a[0]["b.c"][name=web].tag'],
});

describeParser("a CEL expression", {
  parse: (text) => ({ error: findCelError(text) }),
  isRejection: ({ error }) => error !== undefined,
  samples: ["status.conditions.exists(c, c.type == 'Ready' && c.reason.matches('^a+'))"],
  worstCases: [
    ["", "("],
    ["", "!"],
    ["", "-"],
    ["a", ".a"],
  ],
});

describeParser("a regular expression", {
  parse: (text) => checkRegex(text).ok && new Regex(text),
  isRejection: (pattern) => pattern === false,
  samples: [String.raw`^(?:web|api)-[a-z\d]{1,3}.*$`],
  length: 512,
  worstCases: [
    ["[", "a-"],
    ["", "("],
  ],
});

describeParser("an SSH address", {
  parse: parseSshAddress,
  samples: ["git@git.example:team/stack.git", "ssh://git@[fd00::1]:2222/~team/a%20b"],
  worstCases: [
    ["", "a@"],
    ["ssh://", "a."],
  ],
});

describeParser("a repository URL", {
  parse(text) {
    const checked = checkSourceUrl(text);
    return { ...checked, key: repositoryOrFolderKey(text), forge: inferForge(text, {}) };
  },
  samples: [
    "https://gitlab.example:8443/team/sub/stack.git/",
    "git@github.com:team/stack",
    "../stack",
  ],
  worstCases: [
    ["https://gitea.example/a", "/", "b"],
    ["a", "/", "b"],
  ],
});

describeParser("a listen address", { parse: parseListen, samples: ["127.0.0.1:8080", "[::1]:0"] });

for (const [name, parse, sample] of [
  ["a forge's API URL", checkForgeApi, "https://git.example:3000/api/v1/"],
  ["a receiver's URL", checkReceiverUrl, "https://hooks.example/a?b=c"],
  ["a host pattern", checkHostPattern, "*.example.org:443"],
  ["a branch", checkBranch, "team/main"],
  ["a configured trailer", checkTrailer, "Skip-CI: true"],
  ["a field pattern", checkFieldPattern, "spec.**.*SecretRef"],
  ["a folder", STRING_CHECKS.folder, "./clusters/prod/"],
  ["a kind pattern", STRING_CHECKS.kindPattern, "*.example.org"],
  ["a reference's field", STRING_CHECKS.field, 'spec.refs[].labels["a.b/c"]'],
  ["a label key", STRING_CHECKS.labelKey, "example.org/hands-off"],
] as const) {
  describeParser<unknown>(name, { parse, samples: [sample], worstCases: [[sample, "a", "\0"]] });
}

describeParser("a route of the status page", {
  parse: parseLiveRoute,
  samples: [
    "/stacks/a%20b",
    "/search?q=web",
    "/?team=a&label=b%3Dc&sort=-name&page=2",
    "/stacks/a?requested=rollback&at=1",
    "/stacks/a/object?id=b",
  ],
  // Node's limit for the headers of a request.
  length: 16 * KIB,
});

describeParser("a trailer in a commit message", {
  parse: (text) => hasTrailer(text, "Lockstep-Confirm-Prune", "shop") || undefined,
  samples: ["Remove the shop\n\nIt is unused.\n\nLockstep-Confirm-Prune: shop\nCloses #1\n"],
  worstCases: [
    ["a\n", " ", "b"],
    ["a\n\n", "Closes #"],
    ["a", "\n ", "b"],
  ],
});

describeParser("an RBAC denial", {
  parse: parseDenial,
  samples: [
    'pods "a" is forbidden: User "u" cannot get resource "pods" in API group "" in the namespace "shop"',
    'roles.rbac.authorization.k8s.io "r" is forbidden: user "u" (groups=["g"]) is attempting to grant RBAC permissions',
  ],
  worstCases: [["", "a"]],
});

describeParser("text that may hold credentials", {
  parse: (text) => maskValue("/data/config", text),
  acceptsAll: true,
  samples: [
    'url: https://u:p@db.example\npassword = "x"\n<token>y</token> --api-key z',
    '{"auth":{"token":"x"}}',
  ],
  worstCases: [
    ["password", " ", "x"],
    ["token ", "eyJ-"],
    ["token ", "a://"],
  ],
});

describeParser("base64", {
  parse: decodeBase64Bytes,
  write: encodeBase64Bytes,
  samples: ["bG9ja3N0ZXA=", "/+8="],
  worstCases: [["", "a", "!"]],
});

describeParser("base64 of UTF-8", { parse: decodeBase64Utf8, samples: ["w6TDtsO8"] });

describeParser("JSON", {
  parse: parseJson,
  samples: ['{"a":[1,true,"b"]}'],
  worstCases: [DEEP_LISTS],
});

describeParser("strict JSON", {
  parse: parseStrictJson,
  samples: ['{"a":[1,true,"b:c"],"d":{"e":null}}'],
  worstCases: [DEEP_LISTS, ['"', '\\"', '"']],
});
