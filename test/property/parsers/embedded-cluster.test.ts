// The requests that the embedded cluster reads.

import { parseAccept } from "../../../simulator/src/api/http/negotiation.ts";
import {
  ProtobufDecoder,
  WireError,
} from "../../../simulator/src/api/protobuf/protobuf-decoder.ts";
import { StatusError } from "../../../simulator/src/base/status-error.ts";
import { parseJsonBody, parseYamlBody } from "../../../simulator/src/requests/body/parsed-body.ts";
import { loadKubernetesTypes } from "../../../simulator/src/schema/kubernetes-types.ts";
import { parseQuantity } from "../../../simulator/src/schema/scalars/quantity.ts";
import { parseTime } from "../../../simulator/src/schema/scalars/time.ts";
import {
  decodeContinueToken,
  encodeContinueToken,
} from "../../../simulator/src/store/continue-token.ts";
import { parseFieldSelector } from "../../../simulator/src/store/selectors/field-selector.ts";
import { parseLabelSelector } from "../../../simulator/src/store/selectors/label-selector.ts";
import { describeParser, fromBytes, KIB } from "./harness.ts";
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
