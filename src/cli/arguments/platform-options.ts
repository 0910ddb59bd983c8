import type { InstallChoices } from "../../core/config/install/choices.ts";
import { isLabelKey, isLabelValue, OWN_LABELS } from "../../core/config/values/labels.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { CommandLine } from "./command-line.ts";

export const RBAC_CHOICES = ["derived", "namespaces", "cluster"] as const;

/** The options of `install` that a later `install` keeps. */
export function readInstallChoices(line: CommandLine): InstallChoices {
  const user = line.text("runAsUser");
  return {
    image: line.text("image"),
    rbac: RBAC_CHOICES.find((each) => each === line.text("rbac")),
    ingressClass: line.text("ingress"),
    recordsUsers: line.has("recordUsers") || undefined,
    runAsUser: user === undefined || user === "none" ? user : Number(user),
    podLabels: Object.fromEntries(line.pairs("podLabel")),
    serviceAccountAnnotations: Object.fromEntries(line.pairs("serviceAccountAnnotation")),
    serviceAnnotations: Object.fromEntries(line.pairs("serviceAnnotation")),
  };
}

export function findPlatformProblems(line: CommandLine): readonly Problem[] {
  return [
    ...line.check("runAsUser", {
      noun: "user id",
      test: (value) => value === "none" || (/^[1-9]\d*$/.test(value) && Number(value) < 2 ** 31),
      expected: "a number from 1 to 2147483647, or none",
    }),
    ...["podLabel", "serviceAccountAnnotation", "serviceAnnotation"].flatMap((option) =>
      line.list(option).flatMap((pair) => findPairProblems(line, option, pair)),
    ),
  ];
}

function findPairProblems(line: CommandLine, option: string, pair: string): readonly Problem[] {
  const [, key = "", value = ""] = /^([^=]*)=(.*)$/s.exec(pair) ?? [];
  const isLabel = option === "podLabel";
  if (!isLabelKey(key) || (isLabel && !isLabelValue(value))) {
    const what = `invalid ${isLabel ? "label" : "annotation"} ${JSON.stringify(pair)}`;
    return line.reject([option], what, "key=value, such as example.org/team=shop");
  }
  return isLabel && OWN_LABELS.some((each) => each === key)
    ? line.reject([option], `cannot set ${key}, which install sets`, "another key")
    : [];
}
