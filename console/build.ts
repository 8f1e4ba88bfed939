/**
 * Makes the console in dist/console: one page, and beside it a directory with the hash of all that
 * is in it, which browsers keep for good. Coordinators may serve it and other builds may write it
 * meanwhile: files come whole, and the old ones go when the page names the new ones.
 */
import { hash } from 'node:crypto'
import { globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { rolldown } from 'rolldown'

const ROOT = resolve(import.meta.dirname, '..')
const TARGET = join(ROOT, 'dist/console')

await using bundle = await rolldown({
  cwd: ROOT,
  input: { main: 'console/src/main.tsx' },
  platform: 'browser',
  tsconfig: false,
  transform: { jsx: { runtime: 'automatic', importSource: 'preact' } },
})
const { output } = await bundle.generate({ format: 'esm', minify: true })

const read = (path: string) => readFileSync(join(ROOT, path))
const styles = [
  'node_modules/uplot/dist/uPlot.min.css',
  'node_modules/@xterm/xterm/css/xterm.css',
  ...globSync('console/style/*.css', { cwd: ROOT }).sort(),
].map((path) => read(path).toString())

// The style of a page applies only within that page. `:where` keeps each rule's specificity.
const pageStyles = globSync('console/style/pages/*.css', { cwd: ROOT })
  .sort()
  .map((path) => `:where(main[data-page="${basename(path, '.css')}"]) {\n${read(path)}}`)

const files = new Map<string, string | Buffer>([
  ...output.map(
    (one) => [one.fileName, one.type === 'chunk' ? one.code : Buffer.from(one.source)] as const,
  ),
  ['theme.js', read('console/theme.js')],
  ['style.css', [...styles, ...pageStyles].join('\n')],
  ['novnc-license.txt', read('node_modules/@novnc/novnc/LICENSE.txt')],
])

const directory = hash(
  'sha256',
  Buffer.concat([...files.values()].map((one) => Buffer.from(one))),
).slice(0, 12)

mkdirSync(join(TARGET, directory), { recursive: true })
for (const [name, content] of files) put(join(directory, name), content)
put('index.html', read('console/index.html').toString().replaceAll('{files}', `/${directory}`))

for (const old of globSync('*', { cwd: TARGET, exclude: [directory, 'index.html'] })) {
  rmSync(join(TARGET, old), { recursive: true, force: true })
}

function put(path: string, content: string | Buffer): void {
  const part = `${TARGET}.${process.pid}`
  writeFileSync(part, content)
  renameSync(part, join(TARGET, path))
}
