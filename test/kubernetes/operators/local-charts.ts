/**
 * Third-party charts from the directory in KEELSON_CHARTS: a checkout of Cozystack at the bundles'
 * tag, which vendors most of them. A chart that is unpacked at its top takes precedence.
 */
import { existsSync, globSync } from 'node:fs'
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'

/** Empty if the variable is not set. */
export const CHARTS = process.env.KEELSON_CHARTS ?? ''

/** Copies a chart, by its name or its path in Git, below `parent`, and returns the copy. */
export async function copyChart(
  chart: string,
  parent: string,
  ignore: readonly string[] = [],
): Promise<string> {
  const vendored = globSync(join(CHARTS, 'packages/system/*/charts', chart))
  const source = [join(CHARTS, chart), ...vendored].find((path) => existsSync(path))
  if (!source) throw new Error(`chart ${chart} is missing: unpack it in ${CHARTS}`)

  const copy = await mkdtemp(join(parent, 'chart-'))
  await cp(source, copy, { recursive: true, dereference: true })
  for (const file of ignore) await rm(join(copy, file))

  // Copies from source repositories lack the subcharts that are off by default.
  if (!chart.includes('/') && !existsSync(join(copy, 'charts'))) {
    const { dependencies: _, ...metadata } = parse(await readFile(join(copy, 'Chart.yaml'), 'utf8'))
    await writeFile(join(copy, 'Chart.yaml'), stringify(metadata))
  }

  return copy
}
