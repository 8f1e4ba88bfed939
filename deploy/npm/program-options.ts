/** Bundler options that the package and the bundles of a checkout have in common. */
import type { InputOptions } from 'rolldown'

/** Options for programs that are bundled as ES modules. */
export const PROGRAM_OPTIONS: InputOptions = {
  // Native code: lmdb is installed next to the package, and ssh2 works without the others.
  external: ['lmdb', 'cpu-features', /\.node$/],
  // CommonJS libraries read these.
  transform: { define: { __dirname: 'import.meta.dirname', __filename: 'import.meta.filename' } },
  treeshake: {
    manualPureFunctions: ['makeGenericClientConstructor'],
    // Otherwise one name from an index.ts would load every file that it re-exports.
    moduleSideEffects: [{ test: /\/(cli|shared)\/src\/.*\.ts$/, sideEffects: false }],
  },
}
