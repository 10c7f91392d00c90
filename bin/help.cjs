"use strict";
// Prints the list of commands, the help of a group of commands, and the answer to a command that does not exist.
const fs = require("fs");
const path = require("path");

const common = ["run", "stop", "status", "alloc", "job", "node", "agent"];
const EXIT_UNKNOWN = 127;

function rows(entries) {
  const width = Math.max(...entries.map(([name]) => name.length));
  return entries.map(([name, summary]) => "    " + name.padEnd(width + 4) + summary).join("\n");
}

function topLevel(table) {
  const known = new Map(Object.entries(table.groups).filter(([name]) => !name.includes(" ")));
  const isOldName = (name) =>
    /^(?!agent-info)[a-z]+-/.test(name) || ["debug", "init", "inspect", "keygen", "logs"].includes(name);
  for (const [name, entry] of Object.entries(table.commands)) {
    if (!name.includes(" ") && !isOldName(name)) known.set(name, entry.summary);
  }
  return known;
}

function usage(table, program) {
  const known = topLevel(table);
  const first = common.filter((name) => known.has(name)).map((name) => [name, known.get(name)]);
  const rest = [...known].filter(([name]) => !common.includes(name)).sort(([left], [right]) => (left < right ? -1 : 1));
  return (
    "Usage: " +
    program +
    " [-version] [-help] [-autocomplete-(un)install] <command> [args]\n\nCommon commands:\n" +
    rows(first) +
    "\n\nOther commands:\n" +
    rows(rest) +
    "\n"
  );
}

/** Returns a command's row in the help of a group. The commands of a subgroup with its own summary share one row. */
function rowOf(table, prefix, name, entry) {
  const rest = name.slice(prefix.length);
  const word = rest.split(" ")[0];
  const summary = table.groups[prefix + word];
  return summary === undefined ? [rest, entry.summary] : [word, summary];
}

function groupUsage(table, program, group) {
  const prefix = group + " ";
  const members = Object.entries(table.commands).filter(([name]) => name.startsWith(prefix));
  const entries = [...new Map(members.map(([name, entry]) => rowOf(table, prefix, name, entry)))];
  const name = program + " " + group + " <subcommand>";
  const advice = "  `" + name + " -help` explains a subcommand and its options.";
  const hasOnlyGroups = entries.every(([word]) => Object.hasOwn(table.groups, prefix + word));
  // Nomad's usage line for `volume` mentions no arguments.
  const options = group === "volume" ? " [options]" : " [options] [args]";
  const rest = hasOnlyGroups ? " <subcommand> [options]" : options;
  return "Usage: " + name + rest + "\n\n" + advice + "\n\nSubcommands:\n" + rows(entries) + "\n";
}

/**
 * Corrects a mistyped command: two words in the wrong order are swapped. Otherwise, each word becomes the most similar
 * one that is valid at its position. Stops at the first argument.
 */
function correct(table, words, nearest) {
  const swapped = words.slice(0, 2).reverse();
  if (Object.hasOwn(table.commands, swapped.join(" "))) return { typed: words.slice(0, 2), found: swapped };
  const names = [...Object.keys(table.commands), ...Object.keys(table.groups)].map((name) => name.split(" "));
  const found = [];
  for (const word of words) {
    const matching = names.filter(
      (name) => found.every((known, at) => name[at] === known) && name.length > found.length,
    );
    if (matching.length === 0) break;
    const next = nearest(
      word,
      matching.map((name) => name[found.length]),
    );
    if (next === undefined) return { typed: words.slice(0, found.length + 1), found: undefined };
    found.push(next);
  }
  return { typed: words.slice(0, found.length), found };
}

/** Finds the command that lists things. Some groups call it `list`, and others `status`. */
function listing(table, [group, verb]) {
  if (verb !== "list" && verb !== "ls") return undefined;
  // `alloc status` needs an id.
  const names = group === "alloc" ? ["job allocs"] : [group + " list", group + " status"];
  const name = names.find((each) => Object.hasOwn(table.commands, each));
  return name && { typed: [group, verb], found: [name] };
}

async function explainUnknown(table, program, words) {
  const { nearest } = await import(path.join(__dirname, "..", "dist", "core/base/mod.js"));
  const isJobFile = words.length === 1 && /\.(hcl|nomad)$/.test(words[0]);
  const { typed, found } = isJobFile
    ? { typed: words, found: ["run", ...words] }
    : listing(table, words) || correct(table, words, nearest);
  const advice = found === undefined ? "" : "; did you mean `" + program + " " + found.join(" ") + "`?";
  fs.writeSync(2, "hint: `" + typed.join(" ") + "` is not a command of this version" + advice + "\n");
}

module.exports = async function help(table, program, argv) {
  const wantsHelp = argv.some((word) => word === "-h" || word === "-help" || word === "--help") || argv[0] === "help";
  const firstOption = argv.findIndex((word) => word.startsWith("-"));
  const words = argv.slice(0, firstOption === -1 ? argv.length : firstOption).filter((word) => word !== "help");
  const [first] = words;
  if (first !== undefined && Object.hasOwn(table.groups, first)) {
    const begins = words.join(" ") + " ";
    const isPart = Object.keys(table.commands).some((name) => name.startsWith(begins));
    fs.writeSync(1, groupUsage(table, program, isPart ? words.join(" ") : first));
    process.exitCode = wantsHelp ? 0 : 1;
    if (!isPart) await explainUnknown(table, program, words);
    return;
  }
  fs.writeSync(1, usage(table, program));
  process.exitCode = wantsHelp && first === undefined ? 0 : EXIT_UNKNOWN;
  if (!wantsHelp && first === undefined && argv.some((word) => !word.startsWith("-")))
    fs.writeSync(2, "hint: write options after the command, as in `" + program + " job status -short`\n");
  if (first !== undefined) await explainUnknown(table, program, words);
};
