/** Fails on dead links in Markdown and source files, and on pages that no other page links to. */
import { readSources } from '../tidy/index.ts'
import { createLinkCheck, linksOf, ROOT, readPages } from './markdown.ts'

const pages = readPages()
const isAlive = createLinkCheck(pages)
const links = [...pages].flatMap(([from, text]) => linksOf(from, text).map((to) => ({ from, to })))
const mentions = readSources(ROOT)
  .filter(({ kind, path }) => kind === 'product' && !pages.has(path))
  .flatMap(({ path, text }) =>
    [...text.matchAll(/(?<![\w/-])docs\/[\w/-]+\.md(#[\w-]+)?/g)].map(([to]) => ({
      from: path,
      to,
    })),
  )

const linked = new Set(
  links.filter(({ from, to }) => !to.startsWith(from)).map(({ to }) => to.split('#')[0]),
)

const problems = [
  ...[...links, ...mentions]
    .filter(({ to }) => !isAlive(to))
    .map(({ from, to }) => `${from}: dead link to ${to}`),
  ...[...pages.keys()]
    .filter((path) => path.startsWith('docs/') && !linked.has(path))
    .map((path) => `${path}: no page links to it; add it to docs/README.md`),
]

for (const problem of problems) process.stderr.write(`error: ${problem}\n`)
if (problems.length > 0) process.exitCode = 1
