#!/bin/sh
# Builds dist/ when npm makes a package of this folder: `npm pack`, or an installation from a git URL. npm names the
# folder that it packs in npm_package_resolved; after `npm ci` there is nothing to build.
cd "$(dirname "$0")/.." || exit
# Programs that build a checkout look for its Node where the npm package `node` has it.
for node in node_modules/node-linux-*/bin/node; do
  if [ -x "$node" ] && [ ! -e node_modules/node/bin/node ]; then
    mkdir -p node_modules/node/bin && ln -sf "../../../$node" node_modules/node/bin/node
  fi
done
if [ -z "${npm_package_resolved:-}" ]; then exit 0; fi
if [ "${npm_config_global:-}" = true ] && [ ! -d node_modules ]; then
  # npm also passes --global when it prepares the clone, so its dependencies are not installed.
  echo "npm cannot install skep from a git URL with -g. Make a package of it first, and install that:" >&2
  echo "  npm pack URL && npm install -g ./skep-*.tgz" >&2
  exit 1
fi
exec sh scripts/node.sh scripts/build.ts >&2
