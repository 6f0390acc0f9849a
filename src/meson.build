# A folder is a layer: each builds libraries that link only what it may (docs/ARCHITECTURE.md).

subdir('base')
subdir('core')
subdir('replay')
subdir('config')
subdir('plan')
subdir('validate')
subdir('import')
subdir('group')
subdir('driver')
subdir('daemon')
subdir('web')
subdir('cli')
