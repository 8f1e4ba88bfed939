/**
 * Entry point of the bundled CLI: runs the chunks that `cli-archive.ts` put into one file.
 *
 * Node's own compile cache is taken before a file runs, so it lacks every function that V8 compiles
 * on first use. This one is taken when a command has finished, once per noun.
 */
const {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} = require('node:fs')

const { dirname, join } = require('node:path')
const { Script } = require('node:vm')
const { crc32 } = require('node:zlib')

const CHECKSUM_BYTES = 4

/** Never a shared directory: cached code is executed. A user without a home has no cache. */
function cacheDirectory() {
  const { HOME = '', NODE_COMPILE_CACHE, XDG_CACHE_HOME } = process.env
  if (NODE_COMPILE_CACHE) return NODE_COMPILE_CACHE
  return existsSync(HOME) ? join(XDG_CACHE_HOME || join(HOME, '.cache'), 'keelson') : undefined
}

/** Help and completion run far less code than a call, so they have a cache of their own. */
function cacheName(words) {
  const isCompletion = words[0] === '__complete'
  const isHelp =
    isCompletion || words.length < 2 || words.some((word) => /^(-h|--help)$/.test(word))

  const finishedWords = isCompletion ? words.slice(1, -1) : words
  const noun = finishedWords.find((word) => /^[a-z][a-z-]{1,20}$/.test(word)) ?? 'top'
  return isHelp ? `${noun}-help` : noun
}

/** V8 notices neither a damaged cache nor changed source of the same length; the checksum does. */
function readCache(file, sourceChecksum) {
  try {
    const content = readFileSync(file)
    const data = content.subarray(0, -CHECKSUM_BYTES)
    return content.readUInt32BE(data.length) === crc32(data, sourceChecksum) ? data : undefined
  } catch {
    return undefined
  }
}

function writeCache(file, sourceChecksum, script) {
  const partial = `${file}.${process.pid}`
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o755 })
    const data = script.createCachedData()
    const checksum = Buffer.alloc(CHECKSUM_BYTES)
    checksum.writeUInt32BE(crc32(data, sourceChecksum))
    writeFileSync(partial, Buffer.concat([data, checksum]), { mode: 0o644 })
    renameSync(partial, file)
  } catch {
    // On a read-only or full file system the next command compiles again.
    if (existsSync(partial)) rmSync(partial)
  }
}

function compile(filename) {
  const source = readFileSync(filename)
  const checksum = crc32(source, crc32(process.version + process.arch))
  const directory = cacheDirectory()
  const name = cacheName(process.argv.slice(2))
  const file = directory && join(directory, `cli-${process.getuid()}`, name)
  const cachedData = file && readCache(file, checksum)
  const script = new Script(source.toString('latin1'), { filename, cachedData })
  if (file && (!cachedData || script.cachedDataRejected)) {
    process.once('exit', (code) => code === 0 && writeCache(file, checksum, script))
  }

  return script
}

const { entry, chunks } = compile(join(__dirname, 'cli-chunks.js')).runInThisContext()
const modules = new Map()

function requireChunk(name) {
  if (!Object.hasOwn(chunks, name)) return require(name)

  if (!modules.has(name)) {
    const loaded = { exports: {} }
    modules.set(name, loaded)
    chunks[name](loaded.exports, requireChunk, loaded, __filename, __dirname)
  }

  return modules.get(name).exports
}

requireChunk(entry)
