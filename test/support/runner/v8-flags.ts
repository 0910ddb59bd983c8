import { setFlagsFromString } from "node:v8";

// Tests run thousands of functions briefly, on values of ever new shapes. By default, V8 spends up to a third of the CPU
// time on optimizing them again and again. These flags change only when and how code is compiled.
setFlagsFromString("--no-turbo-inlining");
if (process.versions.node.startsWith("20.")) setFlagsFromString("--interrupt-budget=1000000");
setFlagsFromString("--always-sparkplug");
