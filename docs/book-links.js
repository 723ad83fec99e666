// Some links point outside docs/, for example to SECURITY.md or a proxy's configuration. The book has no copy of those
// files. It is built in target/book, so this script redirects such links one folder further up, to the clone.
{
  const book = new URL(path_to_root || ".", location.href); // mdBook defines `path_to_root` in each page.
  for (const link of document.querySelectorAll("main a[href]")) {
    const href = link.getAttribute("href");
    if (href.startsWith(`${path_to_root}../`)) {
      link.href = new URL(`../${href.slice(path_to_root.length)}`.replace(/\.html(#|$)/, ".md$1"), book);
    }
  }
}
