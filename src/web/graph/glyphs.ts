/** SVG paths on a 16 by 16 grid, each with the kinds that it stands for. */
const GLYPHS: readonly (readonly [kinds: RegExp, path: string])[] = [
  [/^Stack$/, "M8 1.8 1.5 5 8 8.2 14.5 5zM1.5 8 8 11.2 14.5 8M1.5 11 8 14.2 14.5 11"],
  [/^Namespace$/, "M2 5V2h3M11 2h3v3M14 11v3h-3M5 14H2v-3M6 6h4v4H6z"],
  [
    /^(Deployment|DaemonSet|Pod|Rollout)$/,
    "M8 1.5 2.2 4.7v6.6L8 14.5l5.8-3.2V4.7zM2.2 4.7 8 8l5.8-3.3M8 8v6.5",
  ],
  [
    /^(StatefulSet|PersistentVolume|StorageClass)/,
    "M2.5 4c0-3 11-3 11 0s-11 3-11 0v8c0 3 11 3 11 0V4M2.5 8c0 3 11 3 11 0",
  ],
  [/^(Cron)?Job$/, "M2 2.5h12v11H2zM4.8 6l2.2 2-2.2 2M8.8 10.2h2.6"],
  [/^ConfigMap$/, "M3.5 1.5h6l3 3v10h-9zM6 7.5h4M6 10.5h4"],
  [/Secret$|^Certificate$/, "M3 7h10v7H3zM5.2 7V4.8a2.8 2.8 0 0 1 5.6 0V7M8 9.8v1.5"],
  [
    /^(Service|Ingress|Gateway|NetworkPolicy)$|Route$/,
    "M6 1.5h4v4H6zM1.5 10.5h4v4h-4zM10.5 10.5h4v4h-4zM8 5.5V8M3.5 10.5V8h9v2.5",
  ],
  [
    /^ServiceAccount$|Role(Binding)?$/,
    "M8 1.5 2.5 3.5v4c0 3.5 2.5 5.7 5.5 7 3-1.3 5.5-3.5 5.5-7v-4z",
  ],
];

const OTHER =
  "M8 1.5 2.2 4.7v6.6L8 14.5l5.8-3.2V4.7zM8 5.8a2.2 2.2 0 1 0 0 4.4 2.2 2.2 0 0 0 0-4.4";

export function glyphOf(kind: string): string {
  return GLYPHS.find(([kinds]) => kinds.test(kind))?.[1] ?? OTHER;
}
