import { IMAGE_KINDS } from "../catalogue/delivery/automation.ts";
import type { Declarations } from "../children/declarations/declarations.ts";
import { findServer, isAllowedServer } from "../compat/content/automation-references.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { isRemoteUrl } from "../config/git/address.ts";
import { entryOf } from "../config/values/entries.ts";
import { checkHostAndPort } from "../config/values/network.ts";
import { mergeRepeatedWarnings } from "../manifests/repeated-warnings.ts";
import type { JsonObject } from "../model/object/json.ts";
import { withEntries } from "./needs.ts";

/**
 * Adds the settings with which Flux's image controllers and other readers of its sources go on.
 * @returns them, and warnings about what stops with the old tool, or has to stay.
 */
export function withAutomation(
  settings: JsonObject,
  root: StackConfig,
  declarations: readonly Declarations[],
): { readonly settings: JsonObject; readonly warnings: readonly string[] } {
  const needs = declarations.flatMap(({ automation }) => automation ?? []);
  const apply = needs.flatMap((each) => each.apply);
  const servers = [
    ...needs.flatMap((each) => each.servers),
    ...declarations
      .flatMap(({ toolObjects = [] }) => toolObjects)
      .filter(({ id, problems }) => !problems && apply.includes(entryOf(id)))
      .flatMap(({ id, body }) => findServer(id, body) ?? []),
  ].filter((each) => !isAllowedServer(each, root));
  const hosts = servers.flatMap((each) =>
    "host" in each && checkHostAndPort(each.host).ok ? each.host : [],
  );
  const urls = servers.flatMap((each) =>
    "repository" in each && isRemoteUrl(each.repository) ? each.repository : [],
  );
  const warnings = mergeRepeatedWarnings(
    needs.flatMap(({ ending, notes }) => [...ending, ...notes]),
  );
  return {
    settings: withEntries(settings, {
      "source.allowHosts": hosts,
      "children.apply": apply,
      "children.allow.repositories": urls,
    }),
    warnings: [
      ...warnings.map(({ where, what }) => `${where}: ${what}`),
      ...(apply.some((each) => IMAGE_KINDS.includes(each)) ? [IMAGES_GO_ON] : []),
    ],
  };
}

const IMAGES_GO_ON =
  "children.apply keeps ImageUpdateAutomation going: leave Flux's image-reflector-controller, image-automation-controller and source-controller running";
