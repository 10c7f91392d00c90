import { expect, test } from "vitest";
import { formatHcl } from "./mod.ts";

function formatted(text: string): string {
  const first = formatHcl(text, "test.hcl");
  if (first.text === undefined) throw new Error(first.diagnostics.map((item) => item.summary).join());
  expect(formatHcl(first.text, "test.hcl").text).toBe(first.text);
  return first.text;
}

test("the formatter corrects indentation, spacing and alignment", () => {
  const text = `
job   "a"  "b" {
x=1   # one
  longer   = [1,2 ,  3]// two
 list = [
1,
      { a=1,bb = 2 },
 f( x,-y )
]
   t = a.b [0].*.c
        u = c ? !d:-1+ 2 *3
  /* block */
  o = {
    a : 1
    "long key"=2
  }
    h = <<-EOT
   keep   this
    EOT
  group g {
  }
  e {}
}

`;
  expect(formatted(text)).toMatchInlineSnapshot(`
    "job "a" "b" {
      x      = 1         # one
      longer = [1, 2, 3] // two
      list = [
        1,
        { a = 1, bb = 2 },
        f(x, -y)
      ]
      t = a.b[0].*.c
      u = c ? !d : -1 + 2 * 3
      /* block */
      o = {
        a : 1
        "long key" = 2
      }
      h = <<-EOT
       keep   this
        EOT
      group g {
      }
      e {}
    }
    "
  `);
});

test("for expressions and calls are formatted, and templates keep their text", () => {
  const text =
    'a=[for k,v in  var.x :  "${ k }-${v}"  if  v!=null]\nb={for s in x:s=>upper( s )...}\nc = f(\n1,\n[\n2\n]\n)\nd = a[ *].b\n';
  expect(formatted(text)).toMatchInlineSnapshot(`
    "a = [for k, v in var.x : "\${ k }-\${v}" if v != null]
    b = { for s in x : s => upper(s)... }
    c = f(
      1,
      [
        2
      ]
    )
    d = a[*].b
    "
  `);
});

test("an indexed number does not turn into a fraction", () => {
  expect(formatted("a = 12.\t50\nb = c.0 . 1\n")).toBe("a = 12. 50\nb = c.0.1\n");
});

test.each([
  ["a space follows a trailing comma", 'a = ["a", ]\nb = f(1, )\n'],
  ["a value that spans lines is not aligned", "long = 1\no = {\n  a   = 1\n  bbb = 2\n}\n"],
  ["an object may share lines with its braces", "o = { a = 1\n  bbb = 2\nccccc = 3 }\n"],
  ["a line that closes and opens an object stays indented", "m = [{\n  a = 1\n  }, {\n  b = 2\n}]\n"],
  ["alignment continues after a heredoc", "h    = <<X\nx\nX\nlong = 1\n"],
  ["line comments after closing braces are aligned", "k {     #a\n  x = 1 #b\n}       #c\n"],
  ["block comments after closing braces are not aligned", "k {\n  x = 1 #b\n} /*c*/\n"],
  ["block comments are spaced like values", "z = [/*a*/ 1 /*b*/, 2 /*c*/]\n"],
])("%s", (_, expected) => {
  expect(formatted(expected.replaceAll(" ", ""))).toBe(expected);
});
