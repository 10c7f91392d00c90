const CIRCLE = "M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5Z";

/** The first five icons stand for the tones. Their shapes differ, so that a status is clear without its colour. */
const paths = {
  good: `${CIRCLE}M5.4 8.2l1.8 1.8 3.5-3.8`,
  busy: "M13.9 6A6.25 6.25 0 1 0 14 9.7M14.2 2.4v3.7h-3.7",
  warn: "M8 2 1.6 13.5h12.8ZM8 6.6v2.9m0 1.9v.1",
  bad: "M5.4 1.75h5.2l3.65 3.65v5.2l-3.65 3.65H5.4L1.75 10.6V5.4ZM6 6l4 4m0-4-4 4",
  idle: `${CIRCLE}M5.6 8h4.8`,
  dot: "M8 5.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5Z",
  pulse: "M1.5 8h3l2-5 3 10 2-5h3",
  box: "M8 1.7 13.8 5v6L8 14.3 2.2 11V5ZM2.4 5.1 8 8.2l5.6-3.1M8 8.2v6",
  grid: "M2.5 2.5h4v4h-4Zm7 0h4v4h-4Zm-7 7h4v4h-4Zm7 0h4v4h-4Z",
  plug: "M5.5 1.8V5m5-3.2V5m-7 0h9v2a4.5 4.5 0 0 1-9 0ZM8 11.5v2.8",
  list: "M6 4h8M6 8h8m-8 4h8M2.3 4h.4m-.4 4h.4m-.4 4h.4",
  chip: "M4 4h8v8H4Zm2.3-2.3V4m3.4-2.3V4M6.3 12v2.3M9.7 12v2.3M1.7 6.3H4M1.7 9.7H4m8-3.4h2.3M12 9.7h2.3",
  server: "M2 2.5h12V7H2ZM2 9h12v4.5H2Zm2.5-4.25h.1m-.1 6.5h.1",
  globe: `${CIRCLE}M1.8 8h12.4M8 1.8c3.4 3.4 3.4 9 0 12.4-3.4-3.4-3.4-9 0-12.4Z`,
  copy: "M5.5 5.5H14V14H5.5Zm5-3V2H2v8.5h.5",
  disk: "M2.5 4c0-3 11-3 11 0s-11 3-11 0v8c0 3 11 3 11 0V4m-11 4c0 3 11 3 11 0",
  braces: "M5.5 2C2.5 2 5.2 8 2 8c3.2 0 .5 6 3.5 6m5-12c3 0 .3 6 3.5 6-3.2 0-.5 6-3.5 6",
  shield: "M8 1.7l5.3 2v4.1c0 3.2-2.3 5.4-5.3 6.5-3-1.1-5.3-3.3-5.3-6.5V3.7Z",
  gauge: "M3.3 13a6.25 6.25 0 1 1 9.4 0M8 9l2.6-3",
  key: "M5 8a3 3 0 1 0 0 6 3 3 0 0 0 0-6Zm2.2.8L13.5 2.5M11 5l2 2",
  search: "M7 2.3a4.7 4.7 0 1 0 0 9.4 4.7 4.7 0 0 0 0-9.4Zm3.5 8.2L14 14",
  user: "M8 2a3 3 0 1 0 0 6 3 3 0 0 0 0-6ZM2.7 14c.6-4.6 10-4.6 10.6 0",
  contrast: `${CIRCLE}M8 1.8v12.4M8 5h3.5M8 8h4.5M8 11h3.5`,
  folder: "M1.8 3h4.4l1.6 2h6.4v8H1.8Z",
  file: "M3.5 1.8h5.7l3.3 3.3v9.1h-9ZM9 2v3.3h3.3",
  play: "M4.5 2.5v11L13 8Z",
  lock: "M3.2 7h9.6v7H3.2Zm2 0V4.8a2.8 2.8 0 0 1 5.6 0V7",
} as const;

export type IconName = keyof typeof paths;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
