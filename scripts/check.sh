#!/usr/bin/env bash
# Runs the checks for every change: the group `quick` of .ci/run.
exec "$(dirname "$0")/../.ci/run" quick
