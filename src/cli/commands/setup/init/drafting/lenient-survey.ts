import { CLOUDS } from "../../../../../core/compat/flux/cloud-login.ts";
import { needsTrustedRoot, VERIFY_FIELDS } from "../../../../../core/compat/flux/verification.ts";
import type { ToolObject } from "../../../../../core/compat/tool.ts";
import { withoutUnset } from "../../../../../core/config/values/settings.ts";
import type { Parsed } from "../../../../../core/model/base/problem.ts";
import { type Json, listAt, objectAt, textAt } from "../../../../../core/model/object/json.ts";
import type { LogPort } from "../../../../../ports/log-port.ts";
import type { AdHocStack } from "../../../../context/ad-hoc-stack.ts";
import {
  type Survey,
  type SurveyOptions,
  surveyRepository,
} from "../../../../context/children/survey.ts";
import type { CommandContext } from "../../../../context/command-context.ts";

const UNPINNED_NOTE =
  "source.allowUnpinned is set, because a base or a dependency is not pinned: it then changes without a commit";
const IDENTITY_NOTE = `a source verifies signatures by identity; to run it, set source.trustedRootFile, or skip the check with children.accept: [${VERIFY_FIELDS["OCIRepository"]}, ${VERIFY_FIELDS["HelmRelease"]}]`;

export interface LenientSurvey extends Survey {
  readonly notes: readonly string[];
}

/**
 * Surveys a repository for `init`. It follows unpinned inputs, and skips signature checks and unknown
 * projects, to find the hosts and accounts behind them. The settings never skip a check.
 */
export async function surveyLeniently(
  stack: AdHocStack,
  options: SurveyOptions,
  context: CommandContext,
): Promise<Parsed<LenientSurvey>> {
  const { accept = [] } = options;
  let allowUnpinned: true | undefined;
  function onUnpinned(): void {
    allowUnpinned = true;
  }
  const source = { ...objectAt(stack.settings, "source"), allowUnpinned: true };
  const survey = await surveyRepository(
    { ...stack, settings: { ...stack.settings, source } },
    { ...options, assumesProjects: true, accept: [...accept, ...Object.values(VERIFY_FIELDS)] },
    {
      ...context,
      openRenderers: (config, each, listeners) =>
        context.openRenderers(config, each, { ...listeners, onUnpinned }),
    },
  );
  if (!survey.ok) return survey;
  const { settings: found, declarations } = survey.value;
  const settings = {
    ...found,
    source: withoutUnset({ ...objectAt(found, "source"), allowUnpinned }),
    children: withoutUnset({ ...objectAt(found, "children"), accept }),
  };
  const objects = declarations.flatMap(({ toolObjects = [] }) => toolObjects);
  const notes = [
    ...(allowUnpinned ? [UNPINNED_NOTE] : []),
    ...(objects.some(needsTrustedRoot) ? [IDENTITY_NOTE] : []),
    ...describeUnknownFields(objects, accept),
    ...listAt(settings, "source", "credentials").flatMap(describeForeignHost),
  ];
  return { ok: true, value: { ...survey.value, settings, notes } };
}

/** A log for a survey that may be repeated. */
export function withWarningsTo(log: LogPort, warn: LogPort["warn"]): LogPort {
  return {
    debug: (...entry) => log.debug(...entry),
    info: (...entry) => log.info(...entry),
    error: (...entry) => log.error(...entry),
    warn,
  };
}

function describeUnknownFields(
  objects: readonly ToolObject[],
  accepted: readonly string[],
): readonly string[] {
  const findings = objects.flatMap((each) => each.findings);
  const fields = new Set(findings.flatMap((each) => (each.status === "unknown" ? each.field : [])));
  const all = new Set([...accepted, ...fields]);
  return [
    accepted.length > 0 &&
      `children.accept has unknown fields that Git sets and the live objects lack; check them for typos: ${accepted.join(", ")}`,
    all.size > accepted.length &&
      `an unknown field holds its application; if the tool ignores it too, set children.accept: [${[...all].join(", ")}]`,
  ].flatMap((each) => each || []);
}

/** Warns of a host outside the cloud's registries. Flux would not send it the cloud's credentials. */
function describeForeignHost(entry: Json): readonly string[] {
  const host = textAt(entry, "host") ?? "";
  const cloud = CLOUDS.find(({ helper }) => helper === textAt(entry, "helper"));
  if (cloud === undefined || cloud.hosts.test(host)) return [];
  return [
    `${host} is not a known registry of ${cloud.provider}, but would get the pod's cloud identity; unless you trust it, remove it from source.credentials`,
  ];
}
