import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Manifest } from "../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { objectKey } from "../../src/core/model/object/object-id.ts";
import type { WriteStep } from "../../src/core/plan/model/plan.ts";
import { applyObject, editObject, patchOwners } from "../support/agent/server-side-apply.ts";
import { decide } from "../support/plan/decide.ts";
import { learnOutcomes, planPass } from "../support/plan/full-pass.ts";
import { manifest, yaml } from "../support/plan/graph-builders.ts";
import { planLines } from "../support/plan/plan-lines.ts";
import {
  appliedAt,
  keyFrom,
  keyOf,
  NEW,
  snapshotOf,
  type WrittenSnapshot,
} from "../support/plan/snapshot-builder.ts";
import { runs } from "../support/runner/property-runs.ts";

/** Few runs, because each plans a whole pass, often twice. */
const RUNS = runs(50, { sample: 25 });

const NAMES = ["a", "b", "c", "d", "e"];

interface Written {
  readonly name: string;
  /** The names of the objects that it depends on. `z` does not exist. */
  readonly after: readonly string[];
  readonly state: "absent" | "applied" | "edited" | "added" | "unowned";
  readonly isPreflighted: boolean;
}

const written: fc.Arbitrary<readonly Written[]> = fc
  .uniqueArray(fc.constantFrom(...NAMES), { minLength: 1 })
  .chain((names) =>
    fc.tuple(
      ...names.map((name) =>
        fc.record({
          name: fc.constant(name),
          after: fc.uniqueArray(fc.constantFrom(...NAMES.filter((each) => each < name), "z"), {
            maxLength: 2,
          }),
          state: fc.constantFrom("absent", "applied", "edited", "added", "unowned"),
          isPreflighted: fc.boolean(),
        }),
      ),
    ),
  );

function manifestOf({ name, after }: Written): Manifest {
  const edges = after.map((each) => `ConfigMap/shop/${each}@exists`).join(", ");
  const rest = "data: {x: '1'}";
  return manifest(`ConfigMap/shop/${name}`, edges === "" ? { rest } : { after: edges, rest });
}

function liveOf(each: Written): readonly JsonObject[] {
  const wanted = manifestOf(each);
  switch (each.state) {
    case "absent":
      return [];
    case "applied":
      return [appliedAt(wanted, NEW)];
    case "edited":
      return [editObject(appliedAt(wanted, NEW), "kubectl-edit", yaml("data: {x: '9'}"))];
    case "added":
      return [editObject(appliedAt(wanted, NEW), "kubectl-edit", yaml("data: {y: '9'}"))];
    case "unowned":
      return [applyObject(undefined, wanted.body, "kubectl")];
  }
}

function contextOf(all: readonly Written[]): WrittenSnapshot {
  return {
    git: all.map(manifestOf),
    live: all.flatMap(liveOf),
    absent: all
      .filter(({ state }) => state === "absent")
      .map(({ name }) => `ConfigMap/shop/${name}`),
    seen: { "ConfigMap/shop/z": { kind: "absent" } },
    rules: { isPreflighted: all[0]?.isPreflighted === true },
  };
}

describe("planPass", () => {
  test("the plan and its queries do not depend on the order of the manifests", () => {
    fc.assert(
      fc.property(written, fc.nat(), (all, turn) => {
        const context = contextOf(all);
        const pivot = turn % all.length;
        const turned = [...context.git.slice(pivot), ...context.git.slice(0, pivot)].toReversed();
        const [one, other] = [
          decide(snapshotOf(context)),
          decide(snapshotOf({ ...context, git: turned })),
        ];
        expect(other.lines).toEqual(one.lines);
        expect(other.asked).toEqual(one.asked);
      }),
      RUNS,
    );
  });

  test("no query is sent twice in one pass", () => {
    fc.assert(
      fc.property(written, (all) => {
        const { asked } = decide(snapshotOf(contextOf(all)));
        expect(asked).toEqual([...new Set(asked)]);
      }),
      RUNS,
    );
  });

  test("after a pass whose writes all succeeded, the next one has no queries and no writes", () => {
    fc.assert(
      fc.property(written, (all) => {
        const context = contextOf(all);
        const first = decide(snapshotOf(context));
        const results = new Map(
          first.plan.objects.flatMap(({ ref, step }) =>
            step === undefined ? [] : [[objectKey(ref.id), writtenBy(step)] as const],
          ),
        );
        const history = learnOutcomes(first.plan, results, first.snapshot);
        const live = new Map([
          ...(context.live ?? []).map((object) => [keyOf(object), object] as const),
          ...[...results].map(([key, { object }]) => [key, object] as const),
        ]);
        const absent = (context.absent ?? []).filter((id) => !live.has(keyFrom(id)));
        const next = planPass(
          snapshotOf({ ...context, live: [...live.values()], absent, history }),
        );
        expect(planLines(next).filter((line) => !/^(?:keep|hold) /.test(line))).toEqual([]);
        expect(next.objects).toHaveLength(all.length);
      }),
      RUNS,
    );
  });
});

function writtenBy(step: WriteStep): { readonly kind: "written"; readonly object: JsonObject } {
  const isMoved = step.live !== undefined && step.transfer.length > 0;
  const onto = isMoved ? patchOwners(step.live, step.transfer) : step.live;
  return { kind: "written", object: applyObject(onto, step.desired) };
}
