import type { StackConfig } from "../../core/config/agent-config.ts";
import { hasVersionRange } from "../../core/config/git/ref.ts";
import { hasFloatingVersion } from "../../core/manifests/render/published-chart.ts";
import type { EDITION, StoredHold } from "../../core/plan/inventory/stored-upgrade.ts";

type Test = (config: StackConfig, hold: StoredHold) => boolean;

/** For which stacks the rules of an edition may give another result than those before it. */
interface Edition {
  /** Objects, hooks, prunes or children. No other stack is held. */
  readonly writes: Test;
  /** Values, variables or a chart's version. For other stacks, new inputs are a user's change. */
  readonly inputs: Test;
  /** The commit that the ref resolves to. */
  readonly ref: Test;
}

const EDITIONS: Readonly<Record<2 | 3 | 4 | 5 | typeof EDITION, Edition>> = {
  // Children follow the rules of their tools, and version ranges are read as those tools read them.
  2: {
    writes: ({ children, helm, parent }) =>
      parent !== undefined ||
      children?.from.includes("flux") === true ||
      hasFloatingVersion(helm.chart),
    inputs: ({ helm, parent }) => parent !== undefined || hasFloatingVersion(helm.chart),
    ref({ parent, source }, { sharedCommit }) {
      if (parent?.sharesCommit === true) return false;
      // `HEAD` used to mean the parent's branch.
      return source.revision === "HEAD" ? sharedCommit : hasVersionRange(source);
    },
  },
  // Fewer objects and prunes are held or skipped, and a ResourceSet reads the sources of its checksums.
  3: {
    writes: () => true,
    inputs: ({ resourceSet }) => resourceSet !== undefined,
    ref: () => false,
  },
  // The image has newer versions of Helm and kustomize, which render some files differently.
  4: { writes: () => true, inputs: () => false, ref: () => false },
  // A broken stack or parent holds fewer prunes and removals. Some YAML is read differently, also in values.
  5: {
    writes: () => true,
    inputs: ({ helm, parent }) => helm.valuesFrom !== undefined || parent?.tool !== undefined,
    ref: () => false,
  },
  // A tenant inherits no variable from a Secret, so one with a default changes its value.
  6: {
    writes: () => true,
    inputs: ({ substitute, tenant }) => tenant !== undefined && substitute !== undefined,
    ref: () => false,
  },
};

/** Whether an edition since that of the previous agent, even a skipped one, affects the stack. */
export function mayDiffer(result: keyof Edition, config: StackConfig, hold: StoredHold): boolean {
  return Object.entries(EDITIONS).some(
    ([edition, row]) => Number(edition) > (hold.since ?? 1) && row[result](config, hold),
  );
}
