"""Label maps made into a street.

    label maps -> planning -> Plan -> drawing -> Drawing -> lighting -> PaintedCanvas -> a vid2vid generator -> frame
                             library ----^

`planning.planner` and `canvas.Canvas.draw` are the places to start reading. `coordinates` and `planning.pinhole` explain the units.
"""
