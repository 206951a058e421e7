"""A Django project with a cache in each process, and a command that runs once."""
