/** Each of these would run a script, load something or inject an element if it were ever treated as markup or as a link. */
const ATTACKS = [
  "<script>window.owned=N</script>",
  "<img src=x onerror=window.owned=N>",
  '"><svg onload=window.owned=N>',
  "'><iframe srcdoc='<script>parent.owned=N</script>'>",
  "javascript:window.owned=N",
  "`<b id=owned>N</b>`",
  "{{constructor.constructor('window.owned=N')()}}",
  "<a href=javascript:owned=N>x</a>",
  "<style>*{display:none}</style>N",
  "%3Cscript%3Eowned=N%3C%2Fscript%3E&region=x#?",
];

/** Returns distinct hostile texts. Those for names contain no slashes. */
export function hostileTexts(count: number, isName = false): string[] {
  return Array.from({ length: count }, (_, at) => {
    const text = `${(ATTACKS[at % ATTACKS.length] as string).replace("N", String(at))}-${at}`;
    return isName ? text.replaceAll("/", "") : text;
  });
}

/** Matches the elements that the attacks would create. */
export const INJECTED = "main :is(script, img, iframe, style, b, [onload], [onerror], a[href^='javascript' i])";
