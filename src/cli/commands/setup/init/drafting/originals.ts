import { decodeText } from "../../../../../core/manifests/files/text-encoding.ts";
import type { Manifest } from "../../../../../core/manifests/manifest.ts";
import { parseFile } from "../../../../../core/manifests/parsing/file.ts";
import { objectKey } from "../../../../../core/model/object/object-id.ts";
import type { AdHocStack } from "../../../../context/ad-hoc-stack.ts";
import { withTip } from "../../../../context/checkouts.ts";
import type { Survey } from "../../../../context/children/survey.ts";
import type { CommandContext } from "../../../../context/command-context.ts";

/**
 * The manifests in the files that declare the stack itself, or one of its roots. They are read as they are in Git,
 * because a render may have put live values into them.
 * @throws {AgentError}
 */
export async function readOriginals(
  { loaded: { config, preview } }: AdHocStack,
  { declarations, rendered }: Survey,
  context: CommandContext,
): Promise<readonly Manifest[]> {
  const copied = [...rendered.tree.children.values()]
    .flatMap(({ leftOut = [] }) => leftOut)
    .flatMap(({ id, declaresRunningStack }) => (declaresRunningStack ? objectKey(id) : []));
  const paths = declarations
    .flatMap(({ toolObjects = [] }) => toolObjects)
    .filter(({ id }) => copied.includes(objectKey(id)))
    .map(({ file, definitionFile }) => definitionFile ?? file);
  const [stack] = config.stacks;
  if (stack === undefined || paths.length === 0) return [];
  const source = context.openSource(config, stack, preview);
  return withTip(source, async (tip) => {
    const manifests: Manifest[] = [];
    for (const { kind, path, oid } of await source.readRepositoryTree(tip)) {
      if (kind !== "file" || !paths.includes(path)) continue;
      const parsed = parseFile({ path, text: decodeText(await source.readBytes(oid)).text });
      if (parsed.ok) manifests.push(...parsed.value.manifests);
    }
    return manifests;
  });
}
