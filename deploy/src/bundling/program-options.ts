/** Bundler options for the daemons and the CLI, shared by the npm package and local builds. */
import type { InputOptions, OutputOptions, Plugin } from 'rolldown'
import { cliArchive } from './cli-archive.ts'

/** How a program is bundled. */
export interface ProgramOptions {
  readonly input: InputOptions
  readonly output: OutputOptions
}

/** Native code: lmdb is installed next to the package, and ssh2 works without the others. */
const NATIVE = ['lmdb', 'cpu-features', /\.node$/]

/** The daemons and the client library. */
export const DAEMON_OPTIONS: ProgramOptions = {
  input: {
    external: NATIVE,
    // CommonJS libraries read these.
    transform: { define: { __dirname: 'import.meta.dirname', __filename: 'import.meta.filename' } },
  },
  output: { format: 'esm' },
}

/** The generated client classes are unused, and would load gRPC for help and completion. */
const withoutGeneratedClients: Plugin = {
  name: 'without-generated-clients',
  transform: {
    filter: { id: /\/shared\/src\/gen\/.*\.ts$/, code: 'makeGenericClientConstructor' },
    handler: (code) =>
      code
        .replace(/^import \{[^}]*\} from "@grpc\/grpc-js";$/m, '')
        .replace(/^export const \w+ = makeGenericClientConstructor\([\s\S]*?^\};$/gm, ''),
  },
}

/** The CLI, tuned for start-up time. `make bench-cli` shows the effect of a change. */
export const CLI_OPTIONS: ProgramOptions = {
  input: {
    // grpc-js loads proto-loader only for channelz and ORCA services.
    external: [...NATIVE, '@grpc/proto-loader'],
    plugins: [withoutGeneratedClients, cliArchive],
    // Such advice would reach the operator, whose `cluster init` builds the release.
    checks: {
      ineffectiveChunkOptimization: false,
      ineffectiveDynamicImport: false,
      pluginTimings: false,
    },
    treeshake: {
      // Otherwise one name from an index.ts would load every file that it re-exports.
      moduleSideEffects: [
        { test: /\/(cli|shared)\/src\/.*\.ts$/, sideEffects: false },
        { test: /^node:/, external: true, sideEffects: false },
      ],
    },
  },
  // Node loads CommonJS faster, and importing a built-in as an ES module loads all its lazy parts.
  output: {
    format: 'cjs',
    strict: true,
    dynamicImportInCjs: false,
    comments: false,
    minify: { compress: true, mangle: { keepNames: true } },
  },
}
