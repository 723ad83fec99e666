// Some links leave docs/, for example to SECURITY.md or to a proxy's configuration. The book has no copy of those files.
// It lies in target/book, so this script points such links at the files of the clone, one folder further up.
{
  const book = new URL(path_to_root || ".", location.href); // mdBook defines `path_to_root` in each page.
  for (const link of document.querySelectorAll("main a[href]")) {
    const href = link.getAttribute("href");
    if (href.startsWith(`${path_to_root}../`)) {
      link.href = new URL(`../${href.slice(path_to_root.length)}`.replace(/\.html(#|$)/, ".md$1"), book);
    }
  }
}
