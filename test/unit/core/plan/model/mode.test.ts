import { expect, test } from "vitest";
import type { Mode } from "../../../../../src/core/model/base/mode.ts";
import { modeOf } from "../../../../../src/core/plan/model/mode.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";

interface Row {
  readonly stack: Mode;
  readonly kind?: Mode;
  readonly own?: string;
  readonly expected: string;
}

test.each<Row>([
  { stack: "enforce", expected: "enforce by the stack" },
  { stack: "observe", expected: "observe by the stack" },
  { stack: "enforce", kind: "observe", expected: "observe by the kind" },
  { stack: "observe", kind: "enforce", expected: "enforce by the kind" },
  { stack: "enforce", own: "create-only", expected: "create-only by the object" },
  { stack: "enforce", kind: "observe", own: "enforce", expected: "enforce by the object" },
  { stack: "observe", kind: "off", own: "enforce", expected: "enforce by the object" },
  { stack: "create-only", kind: "enforce", own: "off", expected: "off by the object" },
  { stack: "off", kind: "enforce", own: "enforce", expected: "off by the stack" },
  { stack: "enforce", kind: "observe", own: "obsrve", expected: "observe by the kind" },
])(
  "the effective mode for stack $stack, kind $kind and annotation $own",
  ({ stack, kind, own, expected }) => {
    const annotations = own === undefined ? {} : { "lockstep.dev/mode": own };
    const object = manifest("Deployment.apps/shop/web", { annotations });
    const modes = new Map<string, Mode>(kind === undefined ? [] : [["Deployment.apps", kind]]);
    const result = modeOf(object, { mode: stack, modes });
    expect(`${result.mode} by the ${result.origin}`).toBe(expected);
  },
);

test("the mode of a kind does not apply to the same kind in another group", () => {
  const modes = new Map<string, Mode>([["Service.serving.knative.dev", "off"]]);
  expect(modeOf(manifest("Service/shop/web"), { mode: "enforce", modes }).mode).toBe("enforce");
});
