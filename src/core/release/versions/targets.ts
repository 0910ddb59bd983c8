import type { StackConfig } from "../../config/agent-config.ts";
import type { StackSet } from "../../config/stack-set.ts";
import { repositoryOrFolderKey } from "../../config/values/git.ts";
import { normalizeFolder } from "../../manifests/files/source-tree.ts";

/** The stacks that read their files from the same repository as this one's top-level stack, on any branch. */
export function listInRepository(stack: StackConfig, stacks: StackSet): readonly StackConfig[] {
  const [root = stack] = stacks.lineageOf(stack);
  const key = repositoryOrFolderKey(root.source.url);
  return stacks.all.filter(
    ({ parent, source }) =>
      repositoryOrFolderKey(source.url) === key && !parent?.isRemoved && !parent?.environment,
  );
}

/**
 * A top-level stack that reads a path of another cluster in the way in which the origin's own is read.
 * @param isValuesFile The path takes the place of the origin's last values file.
 */
export function configureOtherTarget(
  { isValuesFile, path }: { readonly path: string; readonly isValuesFile: boolean },
  origin: StackConfig,
  stacks: StackSet,
): StackConfig {
  const lineage = stacks.lineageOf(origin);
  if (isValuesFile) {
    const valuesFiles = [...origin.helm.valuesFiles.slice(0, -1), `/${path}`];
    return { ...standAlone(origin), helm: { ...origin.helm, valuesFiles, values: {} } };
  }
  // Such an origin has no folder of its own, so the target's is like the one that declares it.
  const model = (origin.parent?.isChartOnly === true ? lineage.at(-2) : undefined) ?? origin;
  const from = new Set(lineage.flatMap(({ children }) => children?.from ?? []));
  return {
    ...standAlone(model),
    source: { ...model.source, path },
    helm: { releaseName: origin.helm.releaseName, valuesFiles: [], values: {} },
    kustomize: undefined,
    applicationSet: undefined,
    resourceSet: undefined,
    children: model.children && {
      ...model.children,
      folders: [],
      from: [...from],
      roots: undefined,
    },
  };
}

/** No real stack can have its name. */
function standAlone(config: StackConfig): StackConfig {
  const { parent: _, ...stack } = config;
  return { ...stack, name: `${stack.name}.target`, allow: undefined, dependsOn: undefined };
}

const LIKENESSES: readonly ((stack: StackConfig) => string | undefined)[] = [
  ({ name }) => name,
  ({ parent }) => parent?.tool?.id.name,
  ({ helm, source }) => helm.chart?.name ?? normalizeFolder(source.path),
];

/** The one stack among these that has the origin's name, chart or folder. With `acceptsAny`, else the only one. */
export function findCounterpart(
  origin: StackConfig,
  candidates: readonly StackConfig[],
  acceptsAny: boolean,
): StackConfig | undefined {
  const groups = LIKENESSES.map((keyOf) =>
    candidates.filter((each) => keyOf(each) !== undefined && keyOf(each) === keyOf(origin)),
  );
  return [...groups, acceptsAny ? candidates : []].find(({ length }) => length === 1)?.[0];
}
