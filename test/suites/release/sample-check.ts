/** The release check on the suites in `./catalog.json`, for its own tests. */
import { readFileSync } from 'node:fs'
import { checkRelease } from './check.ts'

const catalog = JSON.parse(readFileSync('catalog.json', 'utf8'))
const hasPassed = await checkRelease(process.argv.slice(2), catalog, () => undefined)
process.exitCode = hasPassed ? 0 : 1
