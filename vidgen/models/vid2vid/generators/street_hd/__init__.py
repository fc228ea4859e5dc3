"""The generator of `street-hd`: networks find each pixel's texture coordinates, and learned textures supply its color.

Read `network` first. It calls the other files in this order:

    perception         estimates the scene in a label map, with the help of the next five files
    geometry           predicts depth, the horizon, the lanes and the boxes of objects
    camera             finds the camera's motion between two label maps
    walls              carries the texture coordinates of houses, trees and fences along that motion
    ground             does the same for the road, and paints its markings and curbs
    tracks             follows objects from frame to frame, one for each of any `instances`
    track_management   confirms those that last, and are drawn
    background         samples `textures`, with the smooth `outlines` of the road and of trees
    foreground         predicts `object_coordinates` and fits their `silhouettes` to the labels; `layers` draws them
    decoder            adds shading and soft edges, and predicts the occlusion mask

`catalog` lists what has a texture, and `losses` compares the predictions with the renderer's truth. `model` joins all of it to the
recurrence and the discriminators, and `steps` to the pipeline that reads ahead. `paints` colors single vehicles, and `fast`
runs some steps as compiled loops.
"""
