"""Hooks for schemathesis. Random names find nothing, so every second request names things that the cluster has."""
import itertools
import json

import schemathesis

# By the part of the path before the parameter.
NAMES = {
    'lrps': 'web', 'why': 'web', 'story': 'web', 'restarts': 'web', 'instances': 0, 'tasks': 'job',
    'cells': 'h1', 'hosts': 'h2', 'servers': 'h1', 'applications': 'shop', 'volumes': 'default', '{domain}': 'data',
    'schedules': 'nightly', 'secrets': 'password',
}
turns = itertools.count()


@schemathesis.hook
def before_call(ctx, case, kwargs):
    if next(turns) % 2 == 1:
        return
    parts = case.path.split('/')
    for before, part in zip(parts, parts[1:]):
        if part.startswith('{') and before in NAMES:
            case.path_parameters[part[1:-1]] = NAMES[before]


@schemathesis.hook
def after_call(ctx, case, response):
    answer = {'operation': case.operation.definition.raw['operationId'], 'status': response.status_code}
    with open('answers.jsonl', 'a') as file:
        print(json.dumps(answer), file=file)
