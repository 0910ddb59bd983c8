// The parts of requests, and the files, that the embedded cluster reads.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`. A worst case written
// as `[start, unit, end]` repeats `unit` between `start` and `end`, up to `length` characters.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { afterAll } from "vitest";
import { readServerUrl } from "../../../simulator/src/api/credentials/kubeconfig.ts";
import { parseAccept } from "../../../simulator/src/api/http/negotiation.ts";
import {
  ProtobufDecoder,
  WireError,
} from "../../../simulator/src/api/protobuf/protobuf-decoder.ts";
import { EmbeddedError } from "../../../simulator/src/base/embedded-error.ts";
import { StatusError } from "../../../simulator/src/base/status-error.ts";
import { parseTimestamp } from "../../../simulator/src/base/timestamps.ts";
import { parseCronSchedule } from "../../../simulator/src/controllers/batch/cron-job-controller.ts";
import { scheduleError } from "../../../simulator/src/kinds/batch/schedule-checks.ts";
import { decodeManagedFields } from "../../../simulator/src/ownership/entries/managed-fields.ts";
import { parseJsonBody, parseYamlBody } from "../../../simulator/src/requests/body/parsed-body.ts";
import { loadKubernetesTypes } from "../../../simulator/src/schema/kubernetes-types.ts";
import { parseQuantity } from "../../../simulator/src/schema/scalars/quantity.ts";
import {
  compilePattern,
  matchesFormat,
} from "../../../simulator/src/schema/scalars/string-formats.ts";
import { parseTime } from "../../../simulator/src/schema/scalars/time.ts";
import {
  decodeContinueToken,
  encodeContinueToken,
} from "../../../simulator/src/store/continue-token.ts";
import { lockFolder } from "../../../simulator/src/store/folder-lock.ts";
import { parseFieldSelector } from "../../../simulator/src/store/selectors/field-selector.ts";
import { parseLabelSelector } from "../../../simulator/src/store/selectors/label-selector.ts";
import { parseState } from "../../../simulator/src/store/state-format.ts";
import { columnsOfCrd } from "../../../simulator/src/tables/crd-columns.ts";
import { describeParser, fromBytes, fromJson, jsonSamples, KIB } from "./harness.ts";
import { ALIAS_BOMB, DEEP_LISTS } from "./inputs.ts";

const errors = [StatusError];
/** Node's limit for the URL and headers of a request. */
const HEAD_LENGTH = 16 * KIB;
const decoder = new ProtobufDecoder(loadKubernetesTypes());

describeParser("a protobuf body", {
  parse: fromBytes((bytes) => decoder.decode(bytes)),
  errors: [WireError],
  // A Service and a ResourceQuota, as kubectl create sends them.
  samples: [
    "azhzAAoNCgJ2MRIHU2VydmljZRJkChsKAXMSABoAIgAqADIAOABCAFoICgNhcHASAXMSQQocCgY4MC13ZWISA1RDUBhQIgkIARAAGgN3ZWIoABIICgNhcHASAXMaACIJQ2x1c3RlcklQOgBCAFIAWgBgAGgAGgIKABoAIgA=",
    "azhzAAoTCgJ2MRINUmVzb3VyY2VRdW90YRIzChEKAXESABoAIgAqADIAOABCABIcCgoKA2NwdRIDCgExCg4KBm1lbW9yeRIECgIxRxoAGgAiAA==",
  ].map((text) => atob(text)),
});

describeParser("a JSON body", {
  parse: parseJsonBody,
  samples: ['{"a":[1e3,"\\u00e4"],"a":null}'],
  worstCases: [DEEP_LISTS],
});

describeParser("a YAML body", {
  parse: parseYamlBody,
  errors,
  samples: ["a: &a [1]\nb: *a\nb: c\n"],
  length: 256 * KIB,
  worstCases: [DEEP_LISTS, ALIAS_BOMB],
});

describeParser("a quantity in a body", {
  parse: parseQuantity,
  isRejection: ({ kind }) => kind !== "parsed",
  samples: ["1.5Gi", "-100m", "12e3"],
  worstCases: ["1e999999999", "1e-999999999"],
});

describeParser("a time in a body", {
  parse: (text) => parseTime(text, "seconds"),
  isRejection: ({ kind }) => kind !== "parsed",
  samples: ["2026-02-28T23:59:59.123+05:30"],
});

describeParser("the parameter labelSelector", {
  parse: parseLabelSelector,
  errors,
  samples: ["a.example/b=c,!d,e notin (f, g),h>1"],
  length: HEAD_LENGTH,
});

describeParser("the parameter fieldSelector", {
  parse: (text) =>
    parseFieldSelector(text, { group: "", kind: "Pod", isNamespaced: true, isCustom: false }),
  errors,
  samples: [String.raw`metadata.name==a\,b,status.phase!=Running`],
  length: HEAD_LENGTH,
});

describeParser("the parameter continue", {
  parse: decodeContinueToken,
  errors,
  write: encodeContinueToken,
  samples: [encodeContinueToken({ revision: 7, start: "/shop/a\0" })],
  length: HEAD_LENGTH,
});

describeParser("the header Accept", {
  parse: parseAccept,
  acceptsAll: true,
  samples: ["application/json;as=Table;v=v1;q=0.9, */*"],
  length: HEAD_LENGTH,
});

describeParser("a stored timestamp", { parse: parseTimestamp, samples: ["2026-02-28T23:59:59Z"] });

describeParser("the schedule of a CronJob", {
  parse(text) {
    const isDue = parseCronSchedule(text, "UTC")?.matches(0);
    return scheduleError(text) === undefined ? { isDue } : undefined;
  },
  samples: ["*/5 1-3,7 ? jan-mar 1/2", "@hourly", "@every 1h30m"],
  length: 128 * KIB,
  worstCases: [`*/${"9".repeat(400)} * * * *`, ["@every ", "1", "!"]],
});

const FORMAT_SAMPLES = {
  "date-time": "2026-02-28t23:59:59z",
  date: "2026-02-28",
  duration: "1.5h30m",
  byte: "YWJjZA==",
  email: "A <a@b.example>",
  hostname: "a-b.example",
  uri: "https://a.example/b",
  cidr: "192.0.02.0/24",
  ipv6: "fd00::1",
  mac: "00:11:22:33:44:55",
  uuid4: "00000000-0000-4000-8000-000000000000",
};

describeParser("the string formats of a CRD", {
  parse: (text) => Object.keys(FORMAT_SAMPLES).filter((format) => matchesFormat(text, format))[0],
  samples: Object.values(FORMAT_SAMPLES),
  worstCases: [
    ["", "0", "!"],
    ["", "a.", "!"],
    ["", "a@", " "],
  ],
});

describeParser("a pattern in a CRD", {
  parse: compilePattern,
  isRejection: (compiled) => typeof compiled === "string",
  samples: [String.raw`(?i)^[a-z\-]+(?:\.\p{L}{1,3})?$`],
  length: 64 * KIB,
  worstCases: [["", "("]],
});

describeParser("the JSONPath of a CRD's column", {
  parse(jsonPath) {
    const [, column] = columnsOfCrd({ additionalPrinterColumns: [{ jsonPath }] });
    return column?.cell({ a: [{ type: "Ready", size: 2 }] }, 0) ?? undefined;
  },
  samples: ['.a[?(@.type=="Ready")].size', ".a[?(@.size>1)]['type']", ".a[-1:].*", ".a[0]"],
  length: 128 * KIB,
  worstCases: [
    ["", ".a"],
    [".a", "[?(@"],
  ],
});

describeParser("managedFields in a body", {
  parse: fromJson((entry) => decodeManagedFields([entry])),
  samples: jsonSamples({
    manager: "a",
    operation: "Update",
    apiVersion: "v1",
    time: "2026-02-28T23:59:59Z",
    fieldsType: "FieldsV1",
    fieldsV1: { "f:ports": { 'k:{"port":80}': { ".": {} }, 'v:"a"': {}, "i:0": {} } },
  }),
});

const STATE = `{"format":"lockstep-embedded-state","version":1,"revision":1,"objects":1}
{"place":["","configmaps","shop","a"],"object":{"data":{}}}
{"revision":2,"place":["","configmaps","shop","a"]}
`;

function withChecksums(text: string): string {
  return text.replaceAll(/.+/g, (line) => `${crc32(line).toString(16).padStart(8, "0")} ${line}`);
}

describeParser("the state file", {
  parse: (text) => parseState(Buffer.from(text), "state"),
  errors: [EmbeddedError],
  samples: [withChecksums(STATE)],
  // The checksum of an empty line is zero.
  worstCases: ["00000000 \n"],
});

describeParser("a state file with valid checksums", {
  parse: (text) => parseState(Buffer.from(withChecksums(text)), "state"),
  errors: [EmbeddedError],
  samples: [STATE],
  length: 128 * KIB,
});

const folder = mkdtempSync(join(tmpdir(), "lockstep-parsers-"));
afterAll(() => rmSync(folder, { recursive: true }));

describeParser("the cluster's own kubeconfig", {
  parse(text) {
    writeFileSync(join(folder, "kubeconfig"), text, { mode: 0o600 });
    return readServerUrl(join(folder, "kubeconfig"));
  },
  errors: [EmbeddedError],
  samples: ["clusters:\n  - cluster:\n      server: https://127.0.0.1:6443\n"],
  worstCases: ["a: *b", DEEP_LISTS],
});

describeParser("the lock file", {
  parse(text) {
    writeFileSync(join(folder, "lock"), text);
    const unlock = lockFolder(folder);
    unlock();
    return "taken over";
  },
  errors: [EmbeddedError],
  samples: jsonSamples({ pid: process.pid, birth: "an earlier process", token: "a" }),
  length: 64 * KIB,
  worstCases: [DEEP_LISTS, '{"pid":1e999,"birth":""}', '{"pid":0.5,"birth":""}'],
});
