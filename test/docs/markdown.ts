/** Reads the repository's Markdown pages: headings, links and code. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The root of the repository. */
export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url))

/** Markdown text by path from the root. */
export type Pages = ReadonlyMap<string, string>

const FENCED_BLOCK = /^ *```[^\n]*\n(.*?)^ *```$/gms
const CODE_SPAN = /`([^`\n]+)`/g

/** Reads a text file by its path from the root. */
export function readText(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8')
}

/** The sorted paths of the repository's files that match a pattern. */
export function findFiles(pattern: string): string[] {
  return globSync(pattern, { cwd: ROOT, exclude: ['**/node_modules', 'dist'] }).sort()
}

/** Reads every Markdown file of the repository. */
export function readPages(): Pages {
  return new Map(findFiles('**/*.md').map((path) => [path, readText(path)]))
}

/** The contents of a page's fenced code blocks. */
export function codeBlocks(text: string): string[] {
  return [...text.matchAll(FENCED_BLOCK)].map(([, code]) => code!)
}

/** The contents of a page's inline code spans. */
export function codeSpans(text: string): string[] {
  return [...prose(text).matchAll(CODE_SPAN)].map(([, code]) => code!)
}

/** A page without its fenced code blocks. */
export function prose(text: string): string {
  return text.replace(FENCED_BLOCK, '')
}

/** The anchor that GitHub gives a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-')
}

/** The relative links and images of a page, as paths from the root with an optional anchor. */
export function linksOf(path: string, text: string): string[] {
  const links = prose(text)
    .replace(CODE_SPAN, '')
    .matchAll(/\]\((?![a-z]+:)([^)\s]+)[^)]*\)/g)

  return [...links].map(([, to = '']) => (to.startsWith('#') ? path + to : join(dirname(path), to)))
}

/** Returns a check of whether a link, as `linksOf` gives it, reaches a file and heading. */
export function createLinkCheck(pages: Pages): (link: string) => boolean {
  const targets = new Set(pages.keys())
  for (const [path, text] of pages) {
    for (const [, heading = ''] of prose(text).matchAll(/^#+ (.+)$/gm)) {
      targets.add(`${path}#${anchorOf(heading)}`)
    }
  }

  return (link) => targets.has(link) || existsSync(join(ROOT, link))
}
