import { Icon } from "./icon.tsx";

export type Tone = "good" | "busy" | "warn" | "bad" | "idle";

const wordsOfTone: readonly (readonly [Tone, string])[] = [
  ["good", "running ready healthy alive successful success pass current authority live stable available valid steady"],
  ["busy", "starting initializing deploying draining unblocking stopping preparing shifting warming measuring scaling"],
  [
    "warn",
    "pending blocked paused waiting behind ineligible disconnected unknown outage inconclusive expiring last-known leaving restarting stranded refused warning exhausted limited",
  ],
  [
    "bad",
    "failed failing failure fail lost down unhealthy stalled unreachable unavailable expired offline invalid error",
  ],
];
const tones = new Map(wordsOfTone.flatMap(([tone, words]) => words.split(" ").map((word) => [word, tone])));

export function toneOf(word: string): Tone {
  return tones.get(word) ?? "idle";
}

/** Shows a status as a shape, a colour and a word. */
export function Status({ word, isPill = false }: { readonly word: string; readonly isPill?: boolean }) {
  const tone = toneOf(word);
  return (
    <span class={`status ${tone}${isPill ? " pill" : ""}`}>
      <Icon name={tone} />
      {word.charAt(0).toUpperCase() + word.slice(1).replace("-", " ")}
    </span>
  );
}
