import type { AllowRule } from "../ownership/rules/allow-rules.ts";
import { compilePattern } from "../ownership/rules/field-managers.ts";
import type { WrittenAllowRule } from "./agent-config.ts";

/** A rule of `ownership.allow` in the form in which it is asked. The config has checked that its pattern compiles. */
export function compileAllowRule(written: WrittenAllowRule): AllowRule {
  return { ...written, manager: compilePattern(written.manager) };
}
