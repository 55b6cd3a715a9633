"""read_all.py URL: calls every GET route with the generated client. It prints each answer that the client cannot read."""
import enum
import importlib
import inspect
import pathlib
import ssl
import sys

from skep_client import Client

tls = ssl.create_default_context(cafile='ca.pem')
tls.load_cert_chain('certificate.pem', 'key.pem')
client = Client(base_url=sys.argv[1], verify_ssl=tls, timeout=30)

# The things that the cluster has, by the tag of the route.
NAMES = {'tasks': 'job', 'cells': 'h1', 'hosts': 'h2', 'applications': 'shop', 'volumes': 'data', 'schedules': 'nightly',
         'secrets': 'password'}


def value_of(parameter, tag):
    if isinstance(parameter.annotation, enum.EnumMeta):
        return next(iter(parameter.annotation))
    return {'client': client, 'domain': 'default'}.get(parameter.name, NAMES.get(tag, 'web'))


read = 0
for file in sorted(pathlib.Path('skep_client/api').glob('*/[a-z]*.py')):
    if '"method": "get"' not in file.read_text():
        continue
    call = importlib.import_module('.'.join(file.with_suffix('').parts)).sync_detailed
    needed = [one for one in inspect.signature(call).parameters.values() if one.default is one.empty]
    arguments = {one.name: value_of(one, file.parent.name) for one in needed}
    try:
        read += call(**arguments).status_code == 200
    except Exception as error:
        print(f'{file.stem}: {error!r}')
print(f'{read} answers read')
