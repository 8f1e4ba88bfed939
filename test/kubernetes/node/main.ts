/** `main.ts DIRECTORY [--update]` starts a test node with Keelson and leaves it running. */
import { installKeelson, startNode, updateLayer } from './index.ts'

const [, , directory, option] = process.argv
if (!directory || directory.startsWith('-') || (option && option !== '--update')) {
  process.stderr.write('usage: main.ts DIRECTORY [--update]\n')
  process.exit(2)
}

await using node = await startNode(directory)
await installKeelson(node)
if (option) await updateLayer(node)

process.stdout.write(`export KEELSON_TEST_NODE=${node.root}\n`)
