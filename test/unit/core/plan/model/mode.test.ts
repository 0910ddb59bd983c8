import { expect, test } from "vitest";
import type { Mode } from "../../../../../src/core/model/base/mode.ts";
import { modeOf } from "../../../../../src/core/plan/model/mode.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";

interface Row {
  readonly stack: Mode;
  readonly kind?: Mode;
  readonly annotation?: string;
  readonly expected: string;
}

test.each<Row>([
  { stack: "enforce", expected: "enforce by the stack" },
  { stack: "observe", expected: "observe by the stack" },
  { stack: "enforce", kind: "observe", expected: "observe by the kind" },
  { stack: "observe", kind: "enforce", expected: "enforce by the kind" },
  { stack: "enforce", annotation: "create-only", expected: "create-only by the object" },
  { stack: "enforce", kind: "observe", annotation: "enforce", expected: "enforce by the object" },
  { stack: "observe", kind: "off", annotation: "enforce", expected: "enforce by the object" },
  { stack: "create-only", kind: "enforce", annotation: "off", expected: "off by the object" },
  { stack: "off", kind: "enforce", annotation: "enforce", expected: "off by the stack" },
  { stack: "enforce", kind: "observe", annotation: "obsrve", expected: "observe by the kind" },
])(
  "with the modes $stack (stack), $kind (kind) and $annotation (annotation), the mode is $expected",
  ({ stack, kind, annotation, expected }) => {
    const annotations = annotation === undefined ? {} : { "lockstep.dev/mode": annotation };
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
